"""A text of /metrics, checked by Prometheus's promtool, and its samples."""

import re
import subprocess

SAMPLE = re.compile(r"(\w+)(?:\{(.*)\})? (\S+)")
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def _unescaped(value: str) -> str:
    return re.sub(r"\\(.)", lambda found: "\n" if found[1] == "n" else found[1], value)


class Metrics:
    """Metrics are named without holdfast_ where they are asked for."""

    def __init__(self, text: str) -> None:
        done = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        self.text = text
        self.samples: list[tuple[str, dict[str, str], float]] = []
        for line in text.splitlines():
            found = SAMPLE.fullmatch(line)
            assert found or line.startswith("# "), line
            if found:
                labels = {key: _unescaped(value) for key, value in LABEL.findall(found[2] or "")}
                self.samples.append((found[1], labels, float(found[3])))
        self.names = {name for name, _, _ in self.samples}
        series = {(name, tuple(labels.items())) for name, labels, _ in self.samples}
        assert len(series) == len(self.samples), "a series is there twice"

    def _matching(self, metric: str, wanted: dict[str, str]) -> list[tuple[dict[str, str], float]]:
        return [(labels, value) for name, labels, value in self.samples
                if name == f"holdfast_{metric}" and wanted.items() <= labels.items()]

    def value(self, metric: str, /, **wanted: str) -> float | None:
        """Of the one series that has these labels; None: there is none."""
        found = self._matching(metric, wanted)
        assert len(found) < 2, found
        return found[0][1] if found else None

    def by(self, metric: str, label: str, /, **wanted: str) -> dict[str, float]:
        return {labels[label]: value for labels, value in self._matching(metric, wanted)}
