"""Generates the package's messages and typed calls from the contract in the parent folder."""

import importlib.resources
import sys
import tempfile
import tomllib
from pathlib import Path

from google.protobuf.descriptor_pb2 import FileDescriptorSet  # type: ignore[import]
from grpc_tools import protoc  # type: ignore[import]
from setuptools import setup  # type: ignore[import]
from setuptools.command.build_py import build_py  # type: ignore[import]

CONTRACT = Path(__file__).resolve().parent.parent
VERSION = tomllib.loads((CONTRACT.parent / "Cargo.toml").read_text(encoding="utf-8"))["workspace"]["package"]["version"]
# The runtime must be as new as the generator in pyproject.toml.
PROTOBUF = "protobuf>=5.29" if sys.version_info < (3, 14) else "protobuf>=6.31.1"


def compile_contract(target: Path, pattern: str) -> FileDescriptorSet:
    with tempfile.TemporaryDirectory() as scratch:
        descriptors = Path(scratch, "contract.binpb")
        includes = [f"-I{CONTRACT}", f"-I{importlib.resources.files('grpc_tools') / '_proto'}"]
        outputs = [f"--python_out={target}", f"--pyi_out={target}", f"--descriptor_set_out={descriptors}"]
        if protoc.main(["protoc", *includes, *outputs, *map(str, sorted(CONTRACT.glob(pattern)))]):
            raise RuntimeError("the contract cannot be compiled")
        return FileDescriptorSet.FromString(descriptors.read_bytes())


def calls(contract: FileDescriptorSet) -> str:
    """Returns a module with the table of methods, and with an overload of `call` or `stream` for each of them."""
    table, overloads = [], {"call": "", "stream": ""}
    for service in (service for file in contract.file for service in file.service):
        for method in (method for method in service.method if not method.client_streaming):
            request, response = (name.removeprefix(".okno.") for name in (method.input_type, method.output_type))
            name, result = ("stream", f'"Stream[{response}]"') if method.server_streaming else ("call", response)
            table.append(f'    {request}: ("/okno.v1.{service.name}/{method.name}", {response}, "{name}"),\n')
            overloads[name] += f"    @overload\n    def {name}(self, request: {request}) -> {result}: ...\n"
    methods = (
        f"{typed}    def {name}(self, request: Any) -> Any:\n        return self._{name}(request)\n\n"
        f"    def _{name}(self, request: Any) -> Any:\n        raise NotImplementedError\n\n"
        for name, typed in overloads.items()
    )
    return (
        "from typing import TYPE_CHECKING, Any, overload\n\nfrom okno import v1\n\n"
        "if TYPE_CHECKING:\n    from okno._streams import Stream\n\n"
        f"VERSION = {VERSION!r}\nMETHODS: dict[type, tuple[str, Any, str]] = {{\n{''.join(table)}}}\n\n\n"
        f"class Calls:\n{''.join(methods)}"
    )


class Build(build_py):
    def run(self) -> None:
        super().run()
        target = Path(self.build_lib)
        compile_contract(target, "okno/multiplex/v1/*.proto")
        contract = compile_contract(target, "okno/v1/*.proto")
        imports = (f"from okno.v1.{Path(file.name).stem}_pb2 import *\n" for file in contract.file)
        (target / "okno/v1/__init__.py").write_text("".join(imports))
        (target / "okno/_calls.py").write_text(calls(contract))


setup(
    version=VERSION,
    install_requires=["grpcio>=1.75.1", "grpcio-status>=1.71", PROTOBUF, "types-protobuf"],
    cmdclass={"build_py": Build},
)
