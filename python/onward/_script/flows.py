"""Reads from one file's syntax where its values go, and what its loops call. evidence.py joins the files.

A *key* names what holds a value. Files share the keys that do not begin with a file's checksum:

    FILE:LINE:name    a variable of the function at that line, or with line 0 of the module
    .name             an attribute of any object, class or module
    name()            the result of any function of that name
    name(0, name(x    its first argument, and its argument `x`

A *fact* is a key behind one of the letters below. A *flow* from key to key carries CALL, PULL and ITERATOR,
and a *rule* leads from one fact to another. A container has the facts of its items.
"""
import ast
import builtins
import collections
import io
import itertools
import os
import re
import zlib
from typing import Any, Dict, Iterable, List, NamedTuple, Optional, Set, Tuple

from .library_loops import COUNTS, TRAINS

CALL = "C"  # Calling it trains.
DEFINITION = "D"  # The key is the name of a function that trains. Any data may have the same name.
PULL = "P"  # Taking its items trains.
ITERATOR = "I"  # It is an iterator.
LASTING = "L"  # It is an iterator that may live from one step to the next.
NAME = "N"  # The key is a name that suggests training, and no file of the user's defines it.
DRIVER = "R"  # The same for a name such as `step`, and no file of the user's computes a gradient either.

# These facts hold from the beginning, as far as evidence.py trusts them.
GRADIENT, FIT, UPDATE = CALL + "gradient", CALL + "fit", CALL + "update"
LOOKUP = CALL + "lookup"  # A loop picks a function by a text. That says nothing about the loop's callers.
NEW, UNKNOWN = "new", "unknown"  # the keys of a new iterator, and of one that may come from anywhere

_GRADIENTS = frozenset("backward run_backward manual_backward grad grad_and_value vjp jvp jacrev jacfwd "
                       "hessian dual_level".split())
_FITS = frozenset("fit learn train_step train_epoch train_one_epoch".split())
_DRIVES = re.compile(r"(\w+_)?(step|update|optimi[sz]e|minimi[sz]e|run|main|observe|solve|train)(_\w+)?")
_LAZY = frozenset((*dir(itertools), "iter", "enumerate", "zip", "map", "filter", "reversed"))
_STORES = frozenset("append appendleft add extend insert setdefault update put".split())
_FETCHES = frozenset("get pop popleft setdefault items values copy".split())
_OF_INSTANCE = {"__call__": CALL, "forward": CALL, "__iter__": PULL, "__next__": PULL}
_BUILT_IN = frozenset(dir(builtins))
# A method with such a name mostly is Python's own. It would join the values of all files.
_COMMON = frozenset(name for kind in (str, list, dict, set, io.StringIO) for name in dir(kind))
_UPDATE = "a class's update"  # That method of an agent is too usual to leave out.
_CONTAINERS = frozenset(name + "()" for name in ("dict", "set", *collections.__all__))
_MODEL = re.compile(r"model|net|module|self|super")  # Its train() only sets a mode.

Position = Tuple[int, int]


class File(NamedTuple):
    """Has only what marshal can store."""
    flows: Dict[str, List[str]]
    rules: Dict[str, List[str]]
    homes: Dict[str, str]  # An iterator at such a key is lasting if this fact holds.
    defined: Set[str]  # the names of its functions and classes, and GRADIENT if it computes one
    imports: List[Tuple[int, str]]  # the leading dots, and the name of what may be a module
    loops: Dict[Position, List[str]]  # Each trains if one of its facts holds.
    makers: Dict[Position, List[str]]  # the same for generators and comprehensions
    takers: Dict[Position, List[str]]  # the same for `for`, iter and next: each meets a lasting iterator


def begin_file() -> File:
    return File(collections.defaultdict(list), collections.defaultdict(list), {}, set(), [], {}, {}, {})


def position(node: Any) -> Position:
    return node.lineno, node.col_offset


def _name(node: Any) -> str:
    return _name(node.func) + "()" if type(node) is ast.Call else \
        str(getattr(node, "attr", None) or getattr(node, "id", ""))


def _facts(letter: str, keys: Iterable[str]) -> List[str]:
    return [letter + key for key in keys]


def _is_cut(items: Any) -> bool:
    """Whether a loop takes only the next few items of a variable, which suggests an iterator."""
    if type(items) is not ast.Call:
        return False
    if _name(items) == "islice()" or _name(items) == "zip()" and "range()" in map(_name, items.args):
        return any(type(each) in (ast.Name, ast.Attribute, ast.Subscript)
                   for each in items.args[:1 if _name(items) == "islice()" else None])
    return _name(items) == "enumerate()" and any(map(_is_cut, items.args))


def _is_counted_off(loop: Any) -> bool:
    """The same for a loop that ends at a count. A search ends at a value."""
    is_numbered = _name(loop.iter) == "enumerate()" and loop.iter.args and type(loop.target) is ast.Tuple
    counts = {"len", *(_name(each.target) for each in loop.body
                       if type(each) is ast.AugAssign and type(each.value) is ast.Constant),
              *map(_name, loop.target.elts[:1] if is_numbered else ())} - {""}
    return type(loop.iter.args[0] if is_numbered else loop.iter) in (ast.Name, ast.Attribute, ast.Subscript) \
        and any(type(each) is ast.If and type(each.body[-1]) in (ast.Break, ast.Return)
                and not counts.isdisjoint(map(_name, ast.walk(each.test))) for each in loop.body)


class _Scope:
    def __init__(self, node: Any, outer: Optional["_Scope"], prefix: str) -> None:
        self.node, self.outer, self.prefix = node, outer, prefix
        self.name: str = getattr(node, "name", "")
        self.is_class, self.yields = type(node) is ast.ClassDef, False
        self.effects: List[str] = []  # Running the scope trains if one of these facts holds.
        self.opened: List[Position] = []  # of iter
        self.kept: List[str] = []  # The scope keeps an iterator if one of these facts holds.
        self.borrowed: Set[str] = set()  # the keys of variables whose values others may hold, too
        self.bound = self._find_bound()

    def _find_bound(self) -> Set[str]:
        bound: Set[str] = set()
        declared: Set[str] = set()
        waiting = list(self.node.body) if type(self.node.body) is list else [self.node.body]
        for each in waiting:
            kind = type(each)
            if kind is ast.Name:
                bound.update([each.id] if type(each.ctx) is ast.Store else ())
            elif kind in (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef):
                bound.add(each.name)
            elif kind is ast.alias:
                bound.add(each.asname or each.name.partition(".")[0])
            elif kind in (ast.Global, ast.Nonlocal):
                declared.update(each.names)
            elif kind not in (ast.Lambda, ast.Constant):
                self.yields |= kind in (ast.Yield, ast.YieldFrom)
                waiting.extend(ast.iter_child_nodes(each))
        return bound - declared if self.outer else bound


class _Reader:
    """Each method that has the name of a node returns the keys that the node's value may come from."""

    def __init__(self, tree: ast.Module, path: str) -> None:
        self.file = begin_file()
        self._path = f"{zlib.crc32(os.fsencode(path)):x}"
        self._counts_steps = False  # A loop around this node seems to count steps, epochs or the like.
        self._loops: List[Any] = []  # around this node
        self._broken: List[Position] = []  # the `for` loops that may leave items behind
        self._modules: Set[str] = set()  # the names that `import` has bound
        self._looked_up: Set[str] = set()  # the keys of what the file has picked by a text
        self._containers: Set[str] = set()  # the keys that have got a dictionary or a set
        self._stored: Set[str] = set()  # the attributes that the file assigns
        self._methods: Set[str] = set()  # the other attributes that it uses as values
        self._scope = self._module = _Scope(tree, None, f"{self._path}:0:")
        self._read_body(self._scope)
        for name in self._scope.bound:
            self._flow([] if name in self.file.defined else [self._scope.prefix + name], ["." + name])
        for name in self._methods - self._stored:
            self._rule([f"{DEFINITION}.{name}"], [f"{each}method {name}" for each in (CALL, DEFINITION)])

    def _flow(self, sources: List[str], targets: List[str]) -> None:
        for source in sources if targets else ():
            self.file.flows[source] += targets

    def _rule(self, causes: Iterable[str], results: List[str]) -> None:
        for cause in set(causes) if results else ():
            self.file.rules[cause] += results

    def _key(self, name: str) -> str:
        scope: Optional[_Scope] = self._scope
        while scope and (name not in scope.bound or scope.is_class and scope is not self._scope):
            scope = scope.outer
        if not scope:  # `from module import *` may have brought the name.
            return "." + name
        if scope is self._module or scope is not self._scope:
            self.file.homes[scope.prefix + name] = ITERATOR + NEW
        return scope.prefix + name

    def _own_key(self, node: Any) -> str:
        return f"{self._path}:{node.lineno}:{node.col_offset}:{node.end_lineno}:{node.end_col_offset}"

    def _read(self, node: Any) -> List[str]:
        if type(node) is list:
            return [key for each in node for key in self._read(each)]
        if node is None or type(node) is ast.Constant:
            return []
        method = getattr(self, type(node).__name__, None)
        return method(node) if method else self._read(list(ast.iter_child_nodes(node)))

    def _read_body(self, scope: _Scope) -> List[str]:
        outer, self._scope, self._counts_steps = (self._scope, self._counts_steps), scope, False
        keys = self._read(scope.node.body)
        self.file.takers.update(dict.fromkeys(scope.opened, scope.kept))
        self._scope, self._counts_steps = outer
        return keys

    # ---- values

    def Name(self, node: ast.Name) -> List[str]:
        key = self._key(node.id)
        return [] if key[0] == "." and node.id in _BUILT_IN else [key]

    def Attribute(self, node: ast.Attribute) -> List[str]:
        self._read(node.value)
        if type(node.ctx) is ast.Store:
            self._stored.add(node.attr)
        if node.attr in self._stored:
            return ["." + node.attr]
        self._methods.add(node.attr)
        return ["." + node.attr, "method " + node.attr]

    def Subscript(self, node: ast.Subscript) -> List[str]:
        self._read(node.slice)
        return self._read(node.value)

    def Compare(self, node: Any) -> List[str]:
        self._read(list(ast.iter_child_nodes(node)))
        return []

    JoinedStr = UnaryOp = Compare

    def BinOp(self, node: ast.BinOp) -> List[str]:
        keys = self._read([node.left, node.right])
        return keys if ast.List in (type(node.left), type(node.right)) else []

    def IfExp(self, node: ast.IfExp) -> List[str]:
        self._read(node.test)
        return self._read([node.body, node.orelse])

    def Starred(self, node: ast.Starred) -> List[str]:
        return [key for key in self._read(node.value) if key != NEW]

    def Assign(self, node: Any) -> List[str]:
        sources, targets = self._read(node.value), self._read(getattr(node, "targets", None) or node.target)
        if type(getattr(node, "targets", [None])[0]) is ast.Tuple and type(node.value) is not ast.Tuple:
            sources = [key for key in sources if key != NEW]  # Unpacking uses an iterator up.
        self._flow(sources, targets)
        if type(node.value) in (ast.Dict, ast.Set, ast.DictComp, ast.SetComp) \
                or _name(node.value) in _CONTAINERS:
            self._containers.update(targets)
        self._looked_up.update(() if self._looked_up.isdisjoint(sources) else targets)
        self._scope.kept += _facts(LASTING, targets)
        if type(node.value) not in (ast.Call, ast.GeneratorExp) or _name(node.value) == "getattr()":
            self._scope.borrowed.update(targets)
        return sources

    AnnAssign = AugAssign = NamedExpr = Assign

    def withitem(self, node: ast.withitem) -> List[str]:
        self._flow(self._read(node.context_expr), self._read(node.optional_vars))
        return []

    def Return(self, node: ast.Return) -> List[str]:
        self._flow(self._read(node.value), [self._scope.name + "()"])
        if self._scope.name != "__iter__":  # Its caller counts the result.
            self._scope.kept.append(f"{ITERATOR}{self._scope.name}()")
        return []

    def Yield(self, node: ast.Yield) -> List[str]:
        self._rule(_facts(CALL, self._read(node.value)), [f"{CALL}{self._scope.name}()"])
        return []

    def YieldFrom(self, node: ast.YieldFrom) -> List[str]:
        self._scope.effects += _facts(PULL, self._read(node.value))
        return []

    def If(self, node: ast.If) -> List[str]:
        self._read([] if _name(node.test) == "TYPE_CHECKING" else [node.test, node.body])
        return self._read(node.orelse)

    def Import(self, node: ast.Import) -> List[str]:
        self.file.imports.extend((0, each.name) for each in node.names)
        self._modules.update(name for each in node.names for name in (each.asname or each.name).split("."))
        return []

    def ImportFrom(self, node: ast.ImportFrom) -> List[str]:
        for each in node.names:
            name = each.asname or each.name
            self.file.imports.append((node.level, f"{node.module or ''}.{each.name}".lstrip(".")))
            self._flow(["." + each.name], [self._key(name)])
            self._flow([each.name + "()"] if each.asname else [], [name + "()"])
            self._rule([GRADIENT if each.name in _GRADIENTS else f"{DEFINITION}.{each.name}"],
                       [DEFINITION + self._key(name), CALL + self._key(name)])
        return []

    # ---- calls

    def _judge_name(self, name: str, owner: Any) -> List[str]:
        """Returns the facts by which the call of a library's function trains. `owner` precedes the dot."""
        if name in _GRADIENTS:
            self.file.defined.add(GRADIENT)
            return [GRADIENT]
        if name in _FITS and (owner or name not in self.file.defined):
            return [FIT]
        if TRAINS.fullmatch(name) and not (name == "train" and _MODEL.search(_name(owner).lower())):
            return [UPDATE if owner else NAME + name]
        if name == "step" and "opt" in _name(getattr(owner, "value", None)).lower() + _name(owner).lower() \
                or name == "replay":
            return [UPDATE]
        return [DRIVER + name] if self._counts_steps and _DRIVES.fullmatch(name) else []

    def _pass(self, node: ast.Call, names: List[str]) -> List[str]:
        """Lets the arguments flow to the functions with these names, and returns their keys."""
        given: List[str] = []
        for slot, argument in (*enumerate(node.args), *((each.arg, each.value) for each in node.keywords)):
            keys = self._read(argument)
            self._flow(keys, [f"{name}({slot}" for name in names])
            self._rule(_facts(CALL, keys), [f"{CALL}{name}(*" for name in names])
            given += keys
        return given

    def Call(self, node: ast.Call) -> List[str]:
        name, owner, scope = _name(node.func), getattr(node.func, "value", None), self._scope
        owner = owner if type(node.func) is ast.Attribute else None
        holders, callees = self._read(owner), [] if owner else self._read(node.func)
        is_common = owner and name in _COMMON and _name(owner) not in ("self", *self._modules)
        names = [] if is_common else [name]
        if name == "__init__" and scope.outer and scope.outer.is_class:
            names = list(map(_name, scope.outer.node.bases))
        callees += ["." + each for each in names] if owner else []
        if is_common and name == "update" and self._containers.isdisjoint(holders):
            callees.append(_UPDATE)
        given, result = self._pass(node, names), self._own_key(node)
        scope.effects += [*_facts(CALL, callees), *_facts(DEFINITION, callees),
                          *(DEFINITION + key for key in given if key[0] != "."),
                          *_facts(PULL, given + holders), *self._judge_name(name, owner)]
        if _name(owner) in self._modules if owner else name not in _BUILT_IN:
            for letter in (CALL, PULL):  # A wrapper trains as the wrapped function does.
                self._rule(_facts(letter, given), [letter + result])
        if name in _GRADIENTS and _name(owner) != "autograd":
            self._rule([GRADIENT], [CALL + result])
        if name in ("globals", "locals") or name == "getattr" and node.args and _name(node.args[0]) == "self":
            self._looked_up.add(result)
        if not self._looked_up.isdisjoint(callees):
            scope.effects.append(LOOKUP)
        if name in ("import_module", "__import__") and node.args and type(node.args[0]) is ast.Constant:
            self.file.imports.append((0, str(node.args[0].value)))
        if name == "next" and not owner and node.args:
            return self._take(node, given)
        if name == "iter" and not owner:
            scope.opened.append(position(node.func))
        if name in _LAZY and (not owner or _name(owner) in ("itertools", "it")):
            return [NEW, result, *given]
        self._flow(given, holders if name in _STORES else [])
        return [result, *(each + "()" for each in names), *(holders if name in _FETCHES else ())]

    def _take(self, node: ast.Call, keys: List[str]) -> List[str]:
        """A call of next() shows that its argument is an iterator."""
        source, scope = node.args[0], self._scope
        if type(source) in (ast.Name, ast.Attribute, ast.Subscript):
            self._flow([NEW], keys[:1])
            if keys and keys[0] in scope.borrowed:
                self.file.homes[keys[0]] = ITERATOR + NEW
        if type(source) is ast.Call and position(source.func) in scope.opened:
            scope.opened.remove(position(source.func))
        self.file.takers[position(node.func)] = _facts(
            LASTING, [UNKNOWN] if _name(source) == "getattr()" else keys)
        return []

    # ---- loops

    def _read_head(self, node: Any) -> List[str]:
        """Returns the keys of what a `for` takes its items from."""
        sources, targets = self._read(node.iter), self._read(node.target)
        self._rule(_facts(CALL, sources), _facts(CALL, targets))
        self._scope.effects += _facts(PULL, sources)
        self._scope.borrowed.update(targets)
        return sources

    def For(self, node: Any) -> List[str]:
        first, first_broken, outer = len(self._scope.effects), len(self._broken), self._counts_steps
        head = [node.test] if type(node) is ast.While else [node.target, node.iter]
        self._counts_steps |= type(head[0]) is ast.Constant or any(
            COUNTS.search(f"{_name(each)} {_name(each)}s") for part in head for each in ast.walk(part))
        if type(node) is ast.While:
            self._read(node.test)
        else:
            sources = self._read_head(node)
            is_cut = _is_cut(node.iter) or _is_counted_off(node)
            self.file.takers[position(node)] = _facts(LASTING, [UNKNOWN] if is_cut else sources)
        self._loops.append(node)
        self._read(node.body)
        self._loops.pop()
        effects = self.file.loops[position(node)] = self._scope.effects[first:]
        self._counts_steps = outer
        # A training may go on with an iterator that a library has made, where an inner loop has left it.
        for each in self._broken[first_broken:]:
            self.file.takers[each] += effects
        return self._read(node.orelse)

    While = For

    def Break(self, _: ast.Break) -> List[str]:
        self._broken += [position(each) for each in self._loops[-1:]
                         if type(each) is ast.For and _name(each.iter) != "range()"]
        return []

    def ListComp(self, node: Any) -> List[str]:
        first = len(self._scope.effects)
        sources = [self._read_head(each) for each in node.generators][0]
        self._read([test for each in node.generators for test in each.ifs])
        items = self._read([node.key, node.value] if type(node) is ast.DictComp else node.elt)
        effects = self.file.makers[position(node)] = self._scope.effects[first:]
        if type(node) is not ast.GeneratorExp:
            return items
        self._rule(effects, [PULL + self._own_key(node)])
        return [NEW, self._own_key(node), *sources]

    SetComp = DictComp = GeneratorExp = ListComp

    # ---- definitions

    def _read_parameters(self, scope: _Scope, names: List[str], trains: str) -> None:
        """`names` are those by which the function may be called, and `trains` is the fact that it does."""
        arguments, is_method = scope.node.args, self._scope.is_class and not any(
            _name(each) == "staticmethod" for each in getattr(scope.node, "decorator_list", ()))
        ordered = [*arguments.posonlyargs, *arguments.args]
        others = [each for each in (arguments.vararg, arguments.kwarg) if each]
        for index, each in enumerate((*ordered, *arguments.kwonlyargs, *others), -is_method):
            key = scope.prefix + each.arg
            scope.bound.add(each.arg)
            scope.borrowed.add(key)
            self._flow([f"{name}({slot}" for name in names
                        for slot in (("*",) if each in others else (index, each.arg))], [key])
        for each, default in (*zip(ordered[::-1], arguments.defaults[::-1]),
                              *zip(arguments.kwonlyargs, arguments.kw_defaults)):
            self._flow(self._read(default), [scope.prefix + each.arg])
        self.file.homes.update((scope.prefix + name, trains) for name in scope.bound)

    def _define(self, node: Any) -> List[str]:
        """Returns the keys by which a function or class is known."""
        self.file.defined.add(node.name)
        keys = [self._key(node.name), *(["." + node.name] if self._scope is self._module else ())]
        self._read(node.decorator_list)
        self._flow(keys[:1], [_name(each) + "(0" for each in node.decorator_list])
        return keys

    def FunctionDef(self, node: Any) -> List[str]:
        outer, own = self._scope, self._own_key(node)
        scope = _Scope(node, outer, f"{self._path}:{node.lineno}:")
        keys = [own] if type(node) is ast.Lambda else self._define(node)
        names = [scope.name, outer.name + "()"]  # The function around this one may return it.
        if outer.is_class and scope.name == "__init__":
            keys, names = [outer.outer.prefix + outer.name, "." + outer.name] if outer.outer else [], \
                [outer.name]
        self._read_parameters(scope, names, DEFINITION + own)
        self._read_body(scope)
        results = [f"{PULL}{scope.name}()"] if scope.yields else [
            *_facts(DEFINITION, keys), *(CALL + key for key in keys if key[0] != ".")]
        if outer.is_class and scope.name in _OF_INSTANCE:
            results = [_OF_INSTANCE[scope.name] + outer.name + "()"]
        results += [DEFINITION + _UPDATE] if outer.is_class and scope.name == "update" else []
        self._rule(set(scope.effects) - {LOOKUP}, [DEFINITION + own, *results])
        if scope.yields:
            self._flow([NEW], [scope.name + "()"])
            self.file.makers[position(node)] = [DEFINITION + own]
        return keys[:1]

    AsyncFunctionDef = Lambda = FunctionDef

    def ClassDef(self, node: ast.ClassDef) -> List[str]:
        keys = self._define(node)
        self._rule([f"{DEFINITION}.{_name(each)}" for each in node.bases], _facts(DEFINITION, keys))
        self._flow([_name(each) + "()" for each in node.bases], [node.name + "()"])
        scope = _Scope(node, self._scope, ".")
        for index, each in enumerate(field for field in node.body if type(field) is ast.AnnAssign):
            name = _name(each.target)  # A dataclass takes its fields as arguments.
            self._flow([f"{node.name}({index}", f"{node.name}({name}"], ["." + name])
        self._read_body(scope)
        return []


def read(source: bytes, path: str) -> Tuple[Any, ...]:
    """Returns the fields of a File."""
    flows, rules, *others = _Reader(ast.parse(source, path), path).file
    return (dict(flows), dict(rules), *others)
