#!/usr/bin/env python3
"""Prints a Rust program that uses the whole public API of a released ringlog.

    scripts/record_api.py CHECKOUT [--hidden] > tests/compat/released/VERSION/api.rs

The program imports every path, matches every enum and struct without a wildcard, calls every
function, and implements every trait. It stops compiling where a user's program could.

--hidden adds the #[doc(hidden)] items. Those of 0.4.0 are API; those that came later are not.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The nodes of rustdoc's JSON output, in the format of Rust 1.95.
Json = Any
Definition = tuple[str, ...]

CRATES = ["ringlog_wire", "ringlog_kafka", "ringlog_client", "ringlog"]
# This crate is no API, but `ringlog` re-exports some of its items. 0.4.0 does not have it.
ENGINE = "ringlog_engine"
# The crates whose types appear in signatures, by the names under which programs import them.
FOREIGN = {"core": "std", "alloc": "std", "std": "std", "uuid": "uuid", "tokio": "tokio",
           "clap_builder": "clap", "serde_core": "serde", "serde_json": "serde_json",
           "rustls": "rustls", "libc": "libc", "bytes": "bytes"}
PUBLIC_SUBMODULES = {"atomic", "mpsc", "fd", "oneshot"}
PRELUDE = {"Box", "Clone", "Copy", "Default", "Eq", "From", "Into", "Iterator", "Option", "Ord",
           "PartialEq", "PartialOrd", "Send", "String", "Sync", "TryFrom", "Vec"}
IGNORED_TRAITS = {"Drop", "Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone",
                  "Unpin", "UnsafeUnpin", "UnwindSafe"}


class Unnameable(Exception):
    """A type has no public path, so no program can write it."""


def rustdoc(checkout: Path, has_hidden: bool) -> dict[str, Json]:
    with tempfile.TemporaryDirectory() as folder:
        # Only rustdoc gets the variable, which would make cargo build everything again.
        wrapper = Path(folder, "rustdoc")
        wrapper.write_text('#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Zunstable-options '
                           f"--output-format=json{' --document-hidden-items' * has_hidden}\n")
        wrapper.chmod(0o755)
        subprocess.run(["cargo", "doc", "--workspace", "--no-deps", "--lib"], cwd=checkout,
                       env={**os.environ, "RUSTDOC": str(wrapper)}, check=True)
    crates = [*CRATES, ENGINE] if (checkout / "engine").exists() else CRATES
    return {name: json.loads((checkout / f"target/doc/{name}.json").read_text()) for name in crates}


def split(tagged: Json) -> tuple[str, Json]:
    return (tagged, None) if isinstance(tagged, str) else next(iter(tagged.items()))


class Api:
    """The public items of all crates, and every path that leads to each."""

    def __init__(self, docs: dict[str, Json]) -> None:
        self.items: dict[tuple[Definition, str], tuple[Json, Json]] = {}
        for doc in docs.values():
            for number, known in doc["paths"].items():
                if known["crate_id"] == 0 and number in doc["index"]:
                    self.items[tuple(known["path"]), known["kind"]] = doc, doc["index"][number]
        self.imports: dict[str, set[str]] = {}
        self.paths: dict[tuple[Definition, str], list[str]] = {}
        for name in CRATES:
            self.visit(docs[name], docs[name]["index"][str(docs[name]["root"])], name, ())
        for paths in self.paths.values():
            paths.sort(key=lambda path: (path.count("::"), path))
        # A type whose name is unique is imported, which halves the program.
        types = [paths[0] for (_, kind), paths in self.paths.items() if kind in ("struct", "enum")]
        uses = Counter(path.split("::")[-1] for path in types)
        self.imported = {path for path in types if uses[path.split("::")[-1]] == 1}

    def visit(self, doc: Json, module: Json, path: str, above: tuple[Json, ...]) -> None:
        if any(module is one for one in above):
            return
        for number in module["inner"]["module"]["items"]:
            item = doc["index"][str(number)]
            use = item["inner"].get("use", {"id": number, "name": item["name"], "is_glob": False})
            known = doc["paths"].get(str(use["id"]))
            key = (tuple(known["path"]), known["kind"]) if known else ((), "")
            local = doc["index"].get(str(use["id"]))
            home, target = self.items.get(key, (doc, local))
            if not use["is_glob"]:
                self.imports.setdefault(path, set()).add(use["name"])
            if target and "module" in target["inner"]:
                inner = path if use["is_glob"] else f"{path}::{use['name']}"
                self.visit(home, target, inner, (*above, module))
            elif key in self.items:
                self.paths.setdefault(key, []).append(f"{path}::{use['name']}")

    def name(self, known: Json) -> str:
        crate, *modules, last = known["path"]
        if paths := self.paths.get((tuple(known["path"]), known["kind"])):
            return paths[0].split("::")[-1] if paths[0] in self.imported else paths[0]
        if crate not in FOREIGN:
            raise Unnameable
        if FOREIGN[crate] == "std" and last in PRELUDE:
            return str(last)
        kept = modules[:1] if FOREIGN[crate] in ("std", "tokio") else []
        kept += [one for one in modules[1:] if one in PUBLIC_SUBMODULES]
        return "::".join([FOREIGN[crate], *kept, last])


@dataclass
class Writer:
    """Renders types and signatures of one crate. `own` stands for `Self`."""

    api: Api
    doc: Json
    own: str = "Self"

    def item(self, number: int) -> Json:
        return self.doc["index"][str(number)]

    def type(self, node: Json) -> str:
        match split(node):
            case "resolved_path", path:
                return self.path(path)
            case "generic" | "primitive", name:
                return {"Self": self.own, "never": "!"}.get(name) or name
            case "tuple", parts:
                return f"({', '.join(map(self.type, parts))}{',' * (len(parts) == 1)})"
            case "slice", inner:
                return f"[{self.type(inner)}]"
            case "array", it if it["len"].isalnum():
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref", it:
                front = f"{it['lifetime']} " if it["lifetime"] else ""
                inner = self.type(it["type"])
                inner = f"({inner})" if inner.startswith(("dyn ", "impl ")) else inner
                return f"&{front}{'mut ' * it['is_mutable']}{inner}"
            case "raw_pointer", it:
                return f"*{'mut' if it['is_mutable'] else 'const'} {self.type(it['type'])}"
            case "impl_trait", bounds:
                return f"impl {self.bounds(bounds)}"
            case "dyn_trait", it:
                return "dyn " + " + ".join(self.path(one["trait"]) for one in it["traits"])
            case "qualified_path", it:
                return f"{self.type(it['self_type'])}::{it['name']}"
        raise Unnameable

    def inferred(self, node: Json) -> str:
        """Renders a type for a `let`, or leaves it to inference."""
        try:
            text = self.type(node)
        except Unnameable:
            return "_"
        return "_" if "impl " in text or text == "!" else text

    def path(self, path: Json) -> str:
        name = self.api.name(self.doc["paths"][str(path["id"])])
        match split(path["args"] or "none"):
            case "parenthesized", it:
                output = f" -> {self.type(it['output'])}" if it["output"] else ""
                return f"{name}({', '.join(map(self.type, it['inputs']))}){output}"
            case "angle_bracketed", it:
                args = [arg.get("lifetime") or (self.type(arg["type"]) if "type" in arg else
                                                arg["const"]["expr"]) for arg in it["args"]]
                args += [f"{one['name']} = {self.type(one['binding']['equality']['type'])}"
                         for one in it["constraints"]]
                return name + listed(args)
        return name

    def bounds(self, bounds: Json) -> str:
        traits = [one["trait_bound"] for one in bounds if "trait_bound" in one]
        texts = ["?" * (one["modifier"] == "maybe") + self.path(one["trait"]) for one in traits]
        return " + ".join(texts + [one["outlives"] for one in bounds if "outlives" in one])

    def parameters(self, generics: Json) -> list[str]:
        found = []
        for parameter in generics["params"]:
            name, (kind, it) = parameter["name"], split(parameter["kind"])
            if kind == "const":
                found.append(f"const {name}: {self.type(it['type'])}")
            elif not it.get("is_synthetic"):
                bounds = self.bounds(it["bounds"]) if kind == "type" else "+".join(it["outlives"])
                found.append(f"{name}: {bounds}" if bounds else name)
        return found

    def conditions(self, *generics: Json) -> str:
        found = [one["bound_predicate"] for each in generics for one in each["where_predicates"]]
        texts = [f"{self.type(one['type'])}: {self.bounds(one['bounds'])}" for one in found]
        return f" where {', '.join(texts)}" if texts else ""

    def call(self, function: Json, callee: str, outer: list[str], *generics: Json) -> str:
        """A function with the same signature, which calls this one."""
        header, own = function["header"], self.parameters(function["generics"])
        inputs, args = [], []
        for at, (_, node) in enumerate(function["sig"]["inputs"]):
            try:
                inputs.append(f"a{at}: {self.type(node)}")
                args.append(f"a{at}")
            except Unnameable:
                args.append("any()")
        output = self.inferred(function["sig"]["output"] or {"tuple": []})
        explicit = listed([name for name in names(own) if not name.startswith("'")])
        call = f"{callee}{'::' * bool(explicit)}{explicit}({', '.join(args)})"
        kind = "const " * header["is_const"] + "async " * header["is_async"]
        conditions = self.conditions(*generics, function["generics"])
        return (f"{kind}fn #{listed(outer + own)}({', '.join(inputs)}){conditions} "
                f"{{ is::<{output}>({call}{'.await' * header['is_async']}) }}")

    def arm(self, path: str, item: Json) -> str:
        """A match arm that binds all public fields of a struct or a variant, with their types."""
        kind, it = split(split(item["inner"])[1]["kind"])
        if it is None:
            return f"{path} => {{}}"
        numbers = it if kind == "tuple" else it["fields"]
        is_open = None in it if kind == "tuple" else it["has_stripped_fields"]
        fields = [self.item(number) for number in numbers if number is not None]
        bound = [f"a{one['name']}" if kind == "tuple" else
                 re.sub("^(type|match)$", r"r#\1", one["name"]) for one in fields]
        pattern = [f"{one[1:]}: {one}" if kind == "tuple" else one for one in bound]
        pattern += [".."] * (is_open or "non_exhaustive" in item["attrs"])
        checks = [f"is::<&{self.inferred(field['inner']['struct_field'])}>({name});"
                  for field, name in zip(fields, bound, strict=True)]
        return f"{path} {{ {', '.join(pattern)} }} => {{ {' '.join(checks)} }}"

    def shape(self, name: str, item: Json) -> str:
        kind, it = split(item["inner"])
        arms = [self.arm(name, item)] if kind == "struct" else [
            self.arm(f"{name}::{variant['name']}", variant)
            for variant in map(self.item, it["variants"])]
        arms += ["_ => {}"] * (kind == "enum" and "non_exhaustive" in item["attrs"])
        parameters = self.parameters(it["generics"])
        self.own = name + listed(names(parameters))
        return f"fn #{listed(parameters)}(it: &{self.own}) {{ match it {{ {' '.join(arms)} }} }}"

    def impls(self, impls: list[Json]) -> Iterator[str]:
        traits: dict[str, list[str]] = {}
        for impl in impls:
            if impl["blanket_impl"] or impl["is_negative"]:
                continue
            try:
                self.own = self.type(impl["for"]).replace("'_", "'own")
                outer = ["'own"] * ("'own" in self.own) + self.parameters(impl["generics"])
                if not impl["trait"]:
                    yield from self.members(impl["items"], outer, impl["generics"])
                elif all(one.startswith("'") for one in outer):
                    # The compiler checks a `where` clause at once if it has no parameters.
                    own, trait = (re.sub(r"&(?!')", "&'static ", re.sub(r"'\w+", "'static", text))
                                  for text in (self.own, self.path(impl["trait"])))
                    trait = trait.replace("Deserialize<'static>", "de::DeserializeOwned")
                    if trait.split("::")[-1] not in IGNORED_TRAITS:
                        traits.setdefault(own, []).append(trait)
            except Unnameable:
                continue
        for own, all_of_them in traits.items():
            yield f"fn #() where {own}: {' + '.join(sorted(all_of_them))} {{}}"

    def members(self, numbers: list[int], outer: list[str], generics: Json) -> Iterator[str]:
        for item in map(self.item, numbers):
            (kind, it), path = split(item["inner"]), f"<{self.own}>::{item['name']}"
            if kind == "function":
                yield self.call(it, path, outer, generics)
            elif kind == "assoc_const":
                yield f"fn #{listed(outer)}() {{ is::<{self.inferred(it['type'])}>({path}) }}"

    def trait(self, name: str, it: Json) -> Iterator[str]:
        """Calls a trait's methods, and implements the required ones for a user's type."""
        parameters = self.parameters(it["generics"])
        name += listed(names(parameters))
        self.own = "Own"
        yield from self.members(it["items"], [*parameters, f"Own: {name}"], it["generics"])
        self.own, required = "Self", []
        for item in map(self.item, it["items"]):
            kind, member = split(item["inner"])
            if kind != "function":
                return  # Nothing tells which types would meet an associated type's bounds.
            if not member["has_body"]:
                sig, own = member["sig"], listed(self.parameters(member["generics"]))
                inputs = [f"{'self' if name == 'self' else '_'}: {self.type(node)}"
                          for name, node in sig["inputs"]]
                output = self.type(sig["output"] or {"tuple": []})
                required.append(f"fn {item['name']}{own}({', '.join(inputs)}) -> {output} "
                                "{ loop {} }")
        yield f"impl{listed(parameters)} {name} for UsersType {{ {' '.join(required)} }}"

    def checks(self, name: str, item: Json) -> Iterator[str]:
        match split(item["inner"]):
            case "struct" | "enum", it:
                yield self.shape(name, item)
                yield from self.impls([self.item(one)["inner"]["impl"] for one in it["impls"]])
            case "function", it:
                yield self.call(it, name, [])
            case "constant" | "static", it:
                yield f"fn #() {{ is::<&{self.inferred(it['type'])}>(&{name}) }}"
            case "type_alias", it:
                parameters = self.parameters(it["generics"])
                yield (f"fn #{listed(parameters)}(it: {name}{listed(names(parameters))}) "
                       f"{{ is::<{self.inferred(it['type'])}>(it) }}")
            case "trait", it:
                yield from self.trait(name, it)


def listed(parameters: list[str]) -> str:
    """Puts generic parameters or arguments into angle brackets, lifetimes first."""
    ordered = sorted(parameters, key=lambda one: not one.startswith("'"))
    return f"<{', '.join(ordered)}>" if parameters else ""


def names(parameters: list[str]) -> list[str]:
    return [one.removeprefix("const ").split(":")[0] for one in parameters]


def program(api: Api) -> Iterator[str]:
    yield "//! Written by scripts/record_api.py. If this no longer compiles, fix the library.\n"
    yield "const fn any<T>() -> T { loop {} }"
    yield "const fn is<T>(it: T) { std::mem::forget(it) }"
    yield "#[derive(Copy, Clone, Debug, Default, thiserror::Error)]"
    yield '#[error("")] struct UsersType;\n'
    for module, items in sorted(api.imports.items()):
        used = [name if f"{module}::{name}" in api.imported else f"{name} as _" for name in items]
        yield f"use {module}::{{{', '.join(sorted(used))}}};"
    yield ""
    count = 0
    for key in sorted(api.paths):
        doc, item = api.items[key]
        name = api.name({"path": key[0], "kind": key[1]})
        for check in Writer(api, doc).checks(name, item):
            count += 1
            yield check.replace("fn #", f"fn f{count}", 1)


if __name__ == "__main__":
    print(*program(Api(rustdoc(Path(sys.argv[1]), sys.argv[2:] == ["--hidden"]))), sep="\n")
