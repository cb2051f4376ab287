"""Reads lines "MODULE JSON", and prints what the module's type Root keeps of each, or an empty line if it rejects it."""

import importlib
import sys

for line in sys.stdin:
    name, payload = line.split(" ", 1)
    codec = importlib.import_module(name).ROOT_CODEC
    try:
        value = codec.decode(payload.encode())
    except ValueError:
        print(flush=True)
    else:
        print(codec.encode(value).decode(), flush=True)
