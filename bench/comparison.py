"""What bench/compare makes of its runs: medians, ratios, tables.

Failure: a contender without a run of a kind has a dash there.
"""

from measure import median

KINDS = {"power": "power cut of the owner", "kill": "engine killed", "move": "planned move",
         "private": "private network cut", "isolated": "owner cut off", "frozen": "owner frozen",
         "disk": "disk path lost"}
TITLES = {"floor": "BY HAND", "holdfast": "HOLDFAST", "quick": "QUICK", "pacemaker": "PACEMAKER", "tuned": "TUNED"}


def show_run(name, kind, number, run):
    print(f"{name:<10}{kind:<9}{number:>3}   waited {run['outage_ms']:>6} ms   "
          f"{run['acknowledged']:>5} rows, lost {run['lost']}, doubled {run['doubled']}", flush=True)


def medians(results):
    """Median of the clients' longest wait, ms, by kind and contender."""
    return {kind: {name: median(runs[kind], "outage_ms") for name, runs in results.items()
                   if runs.get(kind)} for kind in KINDS}


# What is divided by what, when both were measured.
RATIOS = {"HOLDFAST / BY HAND": ("holdfast", "floor"), "PACEMAKER / HOLDFAST": ("pacemaker", "holdfast"),
          "TUNED / HOLDFAST": ("tuned", "holdfast")}


def _rows(results):
    """The table as text, row by row, titles first."""
    ratios = {title: pair for title, pair in RATIOS.items() if all(n in results for n in pair)}
    yield ["median of the longest wait", *(TITLES[n] for n in results), *ratios]
    for kind, ms in medians(results).items():
        if ms:
            yield [KINDS[kind], *(f"{ms[n]:.0f} ms" if n in ms else "-" for n in results),
                   *(f"{ms[a] / ms[b]:.1f}" if a in ms and b in ms else "-" for a, b in ratios.values())]


def show_table(results):
    show_rows(list(_rows(results)))


def show_rows(rows):
    """Prints a Markdown table. The first row has the titles."""
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    rows.insert(1, ["-" * widths[0], *("-" * (w - 1) + ":" for w in widths[1:])])
    print()
    for row in rows:
        print("| " + " | ".join(cell.ljust(w) if i == 0 else cell.rjust(w)
                                for i, (cell, w) in enumerate(zip(row, widths))) + " |")


def count_wrong(results):
    """Says how many rows were lost or doubled, and returns it."""
    wrong = 0
    print()
    for name, kinds in results.items():
        runs = [run for runs in kinds.values() for run in runs]
        lost, doubled = (sum(run[k] for run in runs) for k in ("lost", "doubled"))
        wrong += lost + doubled
        print(f"{TITLES[name].lower()}: {len(runs)} runs, {sum(r['acknowledged'] for r in runs)} rows, "
              f"{lost} lost, {doubled} doubled")
    return wrong
