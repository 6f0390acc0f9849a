"""The soak test: seeded rounds of faults, workloads and database histories, judged from outside."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
