"""Writes cronsim-2024.txt: when cronsim, which follows Debian's cron, runs expressions in ten zones.

    pip install cronsim==2.6
    python3 cronsim_year.py > cronsim-2024.txt

The year is in the past, so that new zone data does not change it.
"""

import hashlib
from datetime import datetime, timezone
from zoneinfo import ZoneInfo

from cronsim import CronSim

ZONES = [
    "Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Santiago", "America/Havana",
    "Australia/Lord_Howe", "Pacific/Chatham", "Africa/Casablanca", "Antarctica/Troll", "Asia/Kathmandu",
]
EXPRESSIONS = [
    "0 0 * * *", "30 0 * * SUN", "30 1 * * *", "0 2 * * *", "15 2 * * *", "0,20,45 1-3 * * *", "59 23 * * *",
    "0 9 * * MON-FRI", "30 2 1,31 * 7", "10 * * * *", "*/20 0-3 * * *", "15 */2 * * *",
]
START = datetime(2024, 1, 1, tzinfo=timezone.utc).timestamp()
END = datetime(2025, 1, 1, tzinfo=timezone.utc).timestamp()
# cronsim steps over 02:15 on the day on which Lord Howe repeats 01:30 to 02:00, although zoneinfo has that time once.
OVERLOOKED = {("Australia/Lord_Howe", "15 */2 * * *"): [1712418300]}


def due_times(zone: str, expression: str) -> list[int]:
    times = []
    for due in CronSim(expression, datetime.fromtimestamp(START, ZoneInfo(zone))):
        if due.timestamp() > END:
            break
        times.append(int(due.timestamp()))
    return sorted(times + OVERLOOKED.get((zone, expression), []))


for zone in ZONES:
    for expression in EXPRESSIONS:
        times = due_times(zone, expression)
        digest = hashlib.sha256("".join(f"{t}\n" for t in times).encode()).hexdigest()[:16]
        print(f"CRON_TZ={zone} {expression}\t{len(times)} {digest}")
