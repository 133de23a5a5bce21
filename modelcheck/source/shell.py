"""Words of a call, as a person types them."""

from __future__ import annotations


def shell_quote(word: str) -> str:
    """Give a word as a shell takes it: in quotes, where it has blanks or signs of the shell."""
    from shlex import quote  # slow to load

    return quote(word)


def format_template(template: str, words: dict[str, object]) -> str:
    """Fill in a template as `str.format` does; `{name!t}` stands for a word as it is typed."""
    if "!t}" not in template:
        return template.format(**words)
    from string import Formatter  # as above

    class Typing(Formatter):
        """Knows the conversion `!t`."""

        def convert_field(self, value: object, conversion: str | None) -> object:
            if conversion == "t":
                return shell_quote(str(value))
            return super().convert_field(value, conversion)

    return Typing().format(template, **words)
