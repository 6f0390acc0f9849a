"""MkDocs hooks (see mkdocs.yml) that build the site from pages written for the repository.

The navigation is read from the index, so that there is only one list of pages to maintain.
The site mirrors the repository, so that links to design pages and examples outside docs/ work.
"""

import os
import re
import shutil
import tempfile
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
INDEX = "docs/index.md"
LINK = re.compile(r"\[([^\]]*)\]\(([^)#:\s]+)(?:#[^)]*)?\)")
STAGE = tempfile.TemporaryDirectory(prefix="holdfast-site-")


def links(page: str, text: str) -> dict[str, str]:
    """Maps each file that text links to, as a path from the repository root, to the link's label."""
    found = {os.path.normpath(Path(page).parent / path): label for label, path in LINK.findall(text)}
    return {path: label for path, label in found.items() if (ROOT / path).is_file()}


def stage(path: str, done: set[str]) -> None:
    """Copies a file, and every file reachable from it by links, into the staging directory."""
    done.add(path)
    target = Path(STAGE.name, path)
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(ROOT / path, target)
    for linked in links(path, target.read_text(encoding="utf-8")) if path.endswith(".md") else ():
        if linked not in done:
            stage(linked, done)


def navigation() -> list[dict[str, Any]]:
    """One section for each heading of the index."""
    sections: list[dict[str, Any]] = [{"Overview": "README.md"}, {"Contents": INDEX}]
    for section in (ROOT / INDEX).read_text(encoding="utf-8").split("\n## ")[1:]:
        pages = links(INDEX, section)
        sections.append({section.partition("\n")[0]: [{label: path} for path, label in pages.items()]})
    return sections


def on_config(config: dict[str, Any]) -> None:
    stage("README.md", set())
    config["docs_dir"] = STAGE.name
    config["nav"] = navigation()


def on_page_markdown(markdown: str, **_: Any) -> str:
    """Separates a comment from the table before it, which would otherwise gain an empty row."""
    return markdown.replace("|\n<!--", "|\n\n<!--")


def on_post_page(output: str, **_: Any) -> str:
    """Gives tables the theme's style, but lets their cells wrap."""
    output = output.replace("<table>", '<table class="docutils">')
    return output.replace("</head>", "<style>td{white-space:normal!important}"
                                     ".wy-nav-content{max-width:70em}</style></head>")
