"""Prints the first-order mutants of Python files as JSON: mutate.py FILE...

Each mutant replaces one piece of source text in a function or a module constant. Its name consists of the file, the
function and the changed line, so an edit elsewhere in the file does not rename the mutant.
"""

import ast
import json
import re
import sys
from collections import Counter
from pathlib import Path

OPERATORS = {
    ast.Eq: ("==", ["!=", ">="]),
    ast.NotEq: ("!=", ["=="]),
    ast.Lt: ("<", ["<=", ">="]),
    ast.LtE: ("<=", ["<", ">="]),
    ast.Gt: (">", [">=", "<="]),
    ast.GtE: (">=", [">"]),
    ast.In: ("in", ["not in"]),
    ast.NotIn: ("not in", ["in"]),
    ast.Is: ("is", ["is not"]),
    ast.IsNot: ("is not", ["is"]),
    ast.Add: ("+", ["-"]),
    ast.Sub: ("-", ["+"]),
    ast.And: ("and", ["or"]),
    ast.Or: ("or", ["and"]),
}
OPPOSITE_FUNCTIONS = {"any": "all", "all": "any", "max": "min", "min": "max"}
PEER_ARGUMENTS = {"sender", "peer", "source"}
DELETED = "pass"


class Source:
    """The text of a file. Positions are byte offsets, as in the syntax tree."""

    def __init__(self, path):
        self.data = path.read_bytes()
        self.line_starts = [0, *(match.end() for match in re.finditer(b"\n", self.data))]

    def span(self, node):
        start = self.line_starts[node.lineno - 1] + node.col_offset
        return start, self.line_starts[node.end_lineno - 1] + node.end_col_offset

    def text(self, start, end):
        return self.data[start:end].decode()

    def replace(self, start, end, new):
        return self.text(0, start) + new + self.text(end, None)


def split_operation(node):
    """Returns the left operand, the operator and the right operand of a binary operation, or None."""
    match node:
        case ast.Compare(left, [operator, *_], [right, *_]) | ast.BoolOp(operator, [left, right, *_]):
            return left, operator, right
        case ast.BinOp(left, operator, right) | ast.AugAssign(left, operator, right):
            return left, operator, right
    return None


def mutate_node(node, source):
    """Yields the mutations of one node of the syntax tree as (start, end, replacement)."""
    start, end = source.span(node)
    if (operation := split_operation(node)) and type(operation[1]) in OPERATORS:
        left, operator, right = operation
        old, replacements = OPERATORS[type(operator)]
        between = source.span(left)[1], source.span(right)[0]
        for new in replacements:
            yield *between, source.text(*between).replace(old, new)
    match node:
        case ast.Constant(value) if type(value) in (int, float):
            for new in (value + 1, value - 1) if type(value) is int else (value * 1.5, value / 2):
                yield start, end, str(new)
        case ast.Name(name) if name in OPPOSITE_FUNCTIONS:
            yield start, end, OPPOSITE_FUNCTIONS[name]
        case ast.UnaryOp(ast.Not()):
            yield start, start + len("not "), ""
        case ast.If(test):
            yield *source.span(test), "True"
        case ast.Raise() | ast.Assign() | ast.AugAssign() | ast.Expr(ast.Call()) | ast.Return(None):
            yield start, end, DELETED
        case ast.Return(ast.Call()):
            yield start, end, "return"
        case ast.Call(function, arguments) if arguments and ast.unparse(function) != "print":
            first, last = source.span(arguments[0]), source.span(arguments[-1])
            if len(arguments) == 2:
                yield first[0], last[1], f"{source.text(*last)}, {source.text(*first)}"
            if source.text(*last) in PEER_ARGUMENTS:
                yield *last, "None"


def find_scopes(tree):
    """Yields the name and the syntax trees of each method, top-level function and module constant."""
    for top in tree.body:
        for node in top.body if isinstance(top, ast.ClassDef) else [top]:
            if isinstance(node, ast.FunctionDef):
                yield node.name, node.body
            elif isinstance(node, ast.Assign):
                yield "constants", [node.value]


def describe(source, start, end, new):
    """Returns the changed line without its comment. For a replaced statement or condition, returns both versions."""
    old = source.text(start, end).split("\n")[0]
    if new in (DELETED, "return", "True"):
        return f"{old} => {new}"
    line = source.replace(start, end, new).split("\n")[source.data.count(b"\n", 0, start)]
    return line.split("  # ")[0].strip().removesuffix(":")


def mutate_file(path):
    source, counts = Source(path), Counter()
    for scope, trees in find_scopes(ast.parse(source.data)):
        nodes = [node for tree in trees for node in ast.walk(tree) if isinstance(node, (ast.stmt, ast.expr))]
        for mutation in sorted(each for node in nodes for each in mutate_node(node, source)):
            name = f"{path.name} {scope}: {describe(source, *mutation)}"
            counts[name] += 1
            suffix = f" ({counts[name]})" if counts[name] > 1 else ""
            text = source.replace(*mutation)
            ast.parse(text)  # A syntax error would count as a kill.
            yield {"name": name + suffix, "file": path.name, "text": text}


if __name__ == "__main__":
    json.dump([mutant for argument in sys.argv[1:] for mutant in mutate_file(Path(argument))], sys.stdout)
