"""Runs fitzd as the command fitzwire-broker, which is the name that uvx and pipx run look for."""

import os
import signal
import subprocess
import sys
from typing import NoReturn

from . import find_fitzd


def main() -> NoReturn:
    """Runs fitzd with this process's arguments, and exits with its status."""
    try:
        command = [find_fitzd(), *sys.argv[1:]]
        if sys.platform == "win32":
            # Windows has no exec. Its console sends Ctrl-C to fitzd too, so this process only waits.
            signal.signal(signal.SIGINT, lambda *_: None)
            sys.exit(subprocess.call(command))
        os.execv(command[0], command)
    except OSError as error:
        sys.exit(f"fitzwire-broker: {error}")


if __name__ == "__main__":
    main()
