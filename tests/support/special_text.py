"""Text that would be more than text to many readers, if a report wrote it as it is."""

HOSTILE = (
    "<script>alert(1)</script> </style> ]]> --> &lt; <img src=x onerror=alert(1)> {{ 7 * 7 }} "
    "\\x1b[31mred\\x1b[0m \\u202eturned\\u200f \\u2028 'single' \\\"double\\\" `code` \\\\u003c "
    "; end #lt; %%{init: {}}%% \\\\N"
)
"""A docstring, as it is written in Python."""
VISIBLE = (
    "<script>alert(1)</script> </style> ]]> --> &lt; <img src=x onerror=alert(1)> {{ 7 * 7 }} "
    "\\x1b[31mred\\x1b[0m \\u202eturned\\u200f 'single' \"double\" `code` \\u003c "
    "; end #lt; %%{init: {}}%% \\N"
)
"""What a person is to see of it: an end of a line within a sentence is a space."""
