"""Prints the public API of the Python client as Markdown. The code is parsed, not imported."""

import re

import griffe
from griffe2md import render_object_docs

CONFIG = {
    "heading_level": 3,
    "members_order": "source",
    "show_bases": False,
    "show_if_no_docstring": False,
    "show_signature_annotations": True,
    "show_submodules": False,
    "summary": False,
}
MODULES = ["peerster.faults", "peerster.history", "peerster.models", "peerster.enums", "peerster.testing"]

loader = griffe.GriffeLoader(
    search_paths=["clients/python/src"],
    docstring_parser="google",
    # The types of "Keyword Args" are declared in a TypedDict, where Griffe does not look for them.
    docstring_options={"warn_missing_types": False},
    allow_inspection=False,
)
package = loader.load("peerster")
plugin = loader.load("pytest_peerster")["_plugin"]
loader.resolve_aliases(external=False)


def print_section(title, members):
    print(f"## {title}\n")
    for member in members:
        text = render_object_docs(member, CONFIG)
        # Shorten `peerster.sync.node.Node.send` to `Node.send` in headings.
        print(re.sub(rf"^(#+ `){re.escape(member.parent.path)}\.", r"\1", text, flags=re.M))


exports = [package[name] for name in package.exports]
print_section("`peerster`", [one for one in exports if not one.canonical_path.startswith(tuple(MODULES))])
print_section("pytest fixtures", [one for name, one in plugin.functions.items() if name.startswith("peerster_")])
for path in MODULES:
    members = loader.modules_collection[path].members.values()
    print_section(f"`{path}`", [one for one in members if not one.is_alias and one.is_public])
