"""The types whose objects a copy does not look into. tests/script/test_harmless.py goes through the rows.

A row is for the objects of the baseline. Its second column says what becomes of a younger object.
"""
import enum
import types
import weakref
from typing import Any, Dict, NamedTuple, Optional

from .._torch import torch_private
from .rows import cached, find_row


class Young(enum.Enum):
    KEPT = "A new process keeps its own. The copy names the object if that process will have none."
    KEPT_OR_COPIED = "A new process keeps its own. The copy holds the object if that process will have none."
    COPIED = "The copy holds the object, by its protocol for pickling."


class Row(NamedTuple):
    reason: str
    young: Young
    types: Any  # classes, and "package.Class" for those that may not be imported


def _row(reason: str, young: Young, names: str, *classes: Any) -> Row:
    return Row(reason, young, (*names.split(), *classes))


ROWS = (
    _row("It is a library's code. The user's own modules and classes are walked.", Young.COPIED,
         "torch.OpOverload torch.OpOverloadPacket torch.OperatorBase numpy.ufunc "
         "numpy._ArrayFunctionDispatcher builtins.cython_function_or_method builtins.instancemethod "
         "collections._tuplegetter _collections._tuplegetter",
         type, types.ModuleType, types.CodeType, types.MemberDescriptorType, types.GetSetDescriptorType,
         types.MethodDescriptorType, types.WrapperDescriptorType, types.ClassMethodDescriptorType),
    _row("It describes a type.", Young.COPIED,
         "typing._Final typing.TypeVar typing.ParamSpec typing.TypeAliasType typing.NewType types.UnionType "
         "typing.Union annotationlib.ForwardRef "
         "dataclasses.Field __future__._Feature inspect.Signature inspect.Parameter", types.GenericAlias),
    _row("It cannot change.", Young.COPIED,
         "re.Pattern re.Match _regex.Pattern _struct.Struct _csv.Dialect datetime.tzinfo uuid.UUID "
         "operator.itemgetter operator.attrgetter operator.methodcaller sympy.Basic "
         "torch.finfo torch.iinfo torch.qscheme pyarrow._Tabular pyarrow.ChunkedArray pyarrow.Array "
         "pyarrow.Schema pyarrow.Field pyarrow.DataType pyarrow.Scalar pyarrow.Buffer datasets.Table "
         "pandas.Index pandas.ExtensionDtype pandas.BaseOffset",
         type(...), type(NotImplemented)),
    _row("It is an input that is decoded when it is first read.", Young.COPIED, "PIL.ImageFile"),
    _row("It reads any part of a file, and gives the same bytes each time.", Young.KEPT,
         "builtins.safe_open safetensors.safe_open pyarrow.ParquetReader pyarrow._RecordBatchFileReader"),
    _row("It only shows or points to another object, which is copied where a variable holds it.",
         Young.COPIED, "_csv.writer _csv.Writer", weakref.ref, *weakref.ProxyTypes),
    _row("It tells of an error that is over.", Young.COPIED, "", BaseException),
    _row("It has no state, since its numbers come from the system.", Young.COPIED, "random.SystemRandom"),
    _row("It is painted anew from its figure.", Young.COPIED, "matplotlib.RendererAgg"),
    _row("It is set up once, and then only notes the options of its last call.", Young.KEPT_OR_COPIED,
         "transformers.PreTrainedTokenizerBase tokenizers.Tokenizer sentencepiece.SentencePieceProcessor "
         "tiktoken.Encoding"),
    _row("It describes how work is laid out on devices.", Young.KEPT_OR_COPIED,
         "torch.DeviceMesh torch.DTensorSpec torch.Placement torch.ProcessGroup", *torch_private.STREAMS),
    _row("It stands for an exchange between ranks, which has ended with its step.", Young.KEPT_OR_COPIED,
         "torch.Work torch.Future"),
    _row("It belongs to the connection between the ranks, which each start makes anew.", Young.KEPT,
         "torch.Backend torch.Store torch.Reducer torch.Logger mpi4py.Comm"),
    _row("It is compiled code, or the cache of a compiler.", Young.KEPT,
         "torch.ConvertFrameAssert torch.CatchErrorsWrapper torch.Graph "
         "torch.CUDAGraph torch.ScriptFunction torch.ScriptMethod torch.ConcreteModuleType "
         "torch.ParameterDict torch.BufferDict torch.ModuleDict torch.ClassType torch.FunctionSchema "
         "torch.CompilationUnit torch.Library torch.CustomOpDef torch.DispatchKeySet "
         "triton.KernelInterface numba.Dispatcher jaxlib.PjitFunction", torch_private.COMPILER_CONTEXT),
    _row("It belongs to the graph or the buckets of one backward pass.", Young.KEPT_OR_COPIED,
         "torch.GradBucket deepspeed.IPGBucket deepspeed.IPGBucketZ3", torch_private.GRAPH_NODE),
    _row("Its bytes are copied with the tensors that show them.", Young.KEPT,
         "torch.UntypedStorage torch.TypedStorage"),
    _row("It sends values to a tracker. The files and the tracker's run are restored by themselves.",
         Young.KEPT_OR_COPIED,
         "torch.SummaryWriter torch.FileWriter tensorboardX.SummaryWriter tensorboard.EventFileWriter "
         "wandb.Run wandb.Config wandb.Summary mlflow.MlflowClient mlflow.ActiveRun swanlab.SwanLabRun "
         "comet_ml.CommonExperiment comet_ml.BaseExperiment clearml.Task clearml.Logger neptune.Run aim.Run"),
    _row("It shows progress on a console.", Young.KEPT_OR_COPIED,
         "rich.Console rich.Progress rich.Live rich.Status loguru.Logger lightning.ProgressBar "
         "pytorch_lightning.ProgressBar colorama.StreamWrapper"),
    _row("It measures this process.", Young.KEPT_OR_COPIED,
         "psutil.Process deepspeed.SynchronizedWallClockTimer deepspeed.ThroughputTimer deepspeed.Timer "
         "lightning.Profiler pytorch_lightning.Profiler"),
    _row("It profiles this process.", Young.KEPT,
         "torch.profile torch.record_function _lsprof.Profiler", torch_private.PROFILE),
    _row("It is a connection. A process at its other end is named if a variable reaches that process.",
         Young.KEPT,
         "_socket.socket _ssl._SSLContext select.poll select.epoll selectors.BaseSelector "
         "asyncio.AbstractEventLoop multiprocessing._ConnectionBase multiprocessing.Queue "
         "multiprocessing.SimpleQueue multiprocessing.BaseContext multiprocessing.BufferWrapper "
         "requests.Session urllib3.PoolManager httpx.Client botocore.BaseClient "
         "huggingface_hub.HfApi ctypes.CDLL _ctypes.CFuncPtr"),
    _row("It only has the options of a file system, and connects when it is used.", Young.COPIED,
         "fsspec.AbstractFileSystem"),
    _row("It belongs to a call that is running, and a new start comes to the same call.",
         Young.KEPT_OR_COPIED,
         "contextlib._GeneratorContextManagerBase warnings.catch_warnings _contextvars.Token "
         "weakref.finalize multiprocessing.Finalize", types.FrameType, types.TracebackType),
    _row("It has done its work before the first step.", Young.KEPT,
         "argparse._ActionsContainer argparse.Action _frozen_importlib.ModuleSpec _abc._abc_data "
         "logging.Manager click.Context"),
)
_BY_TYPE: Dict[Any, Row] = {each: row for row in ROWS for each in row.types}
_OF_ONWARD = Row("It is a part of onward.", Young.KEPT, ())


@cached
def harmless_row(kind: type) -> Optional[Row]:
    if str(kind.__module__).startswith(("onward._script.", "onward._variables.")):
        return _OF_ONWARD
    # PyTorch makes a class without a common base for each operation of its graph.
    is_node = kind.__module__ == "builtins" and hasattr(kind, "next_functions")
    return _BY_TYPE[torch_private.GRAPH_NODE] if is_node else find_row(_BY_TYPE, kind)
