"""`mc completion`: print a shell completion script."""

from __future__ import annotations

from typing import Final

import click

from modelcheck.cli.output import emit
from modelcheck.cli.shell_completion import LINE_ENV_VAR, WORDBREAKS_ENV_VAR

_EPILOG = """\b
To enable completion permanently:
  bash   echo 'eval "$(mc completion bash)"' >> ~/.bashrc
  zsh    echo 'eval "$(mc completion zsh)"' >> ~/.zshrc
  fish   mc completion fish > ~/.config/fish/completions/mc.fish
"""

_SCRIPTS: Final = {
    "bash": f"""\
_mc() {{
    local IFS=$'\\n'
    COMPREPLY=($({LINE_ENV_VAR}="${{COMP_LINE:0:COMP_POINT}}" \
{WORDBREAKS_ENV_VAR}="$COMP_WORDBREAKS" mc 2>/dev/null))
}}
complete -o nospace -F _mc mc""",
    "zsh": f"""\
#compdef mc
_mc() {{
    local -a found
    found=("${{(@f)$({LINE_ENV_VAR}="${{(j: :)words[1,CURRENT]}}" mc 2>/dev/null)}}")
    compadd -Q -S '' -- ${{found:#}}
}}
(( $+functions[compdef] )) || {{ autoload -Uz compinit && compinit }}
compdef _mc mc""",
    "fish": f"""\
complete -c mc -f -a '(env {LINE_ENV_VAR}=(commandline -cp) mc 2>/dev/null | string trim -r)'""",
}


@click.command("completion", epilog=_EPILOG)
@click.argument("shell", type=click.Choice(list(_SCRIPTS)))
def command(*, shell: str) -> int:
    """Print a shell completion script for commands, options, paths, classes and parameters."""
    emit(_SCRIPTS[shell])
    return 0
