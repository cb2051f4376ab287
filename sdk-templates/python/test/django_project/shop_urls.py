"""The URLconf, which alone loads two modules with tasks: one by its name, and one from a file."""

import sys
from pathlib import Path
from types import ModuleType

from services import exports

plugin = sys.modules["url_plugin"] = ModuleType("url_plugin")
exec(Path(exports.__file__).read_text(), vars(plugin))

urlpatterns: list[object] = []
