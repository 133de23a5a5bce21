"""Text full of markup and control characters, to test escaping in reports."""

HOSTILE = (
    "<script>alert(1)</script> </style> ]]> --> &lt; <img src=x onerror=alert(1)> {{ 7 * 7 }} "
    "\\x1b[31mred\\x1b[0m \\u202eturned\\u200f \\u2028 'single' \\\"double\\\" `code` \\\\u003c "
    "; end #lt; %%{init: {}}%% \\\\N"
)
"""The text as the source of a Python docstring."""
VISIBLE = (
    "<script>alert(1)</script> </style> ]]> --> &lt; <img src=x onerror=alert(1)> {{ 7 * 7 }} "
    "\\x1b[31mred\\x1b[0m \\u202eturned\\u200f 'single' \"double\" `code` \\u003c "
    "; end #lt; %%{init: {}}%% \\N"
)
"""What the reader should see: a line separator inside a sentence becomes a space."""
