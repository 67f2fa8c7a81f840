"""The ranks of `onward torchrun` begin here, and so do its helpers in Python. See onward/_script/entry.py."""
import glob
import os
import sys

if __name__ == "__main__":
    _here = os.path.dirname(os.path.realpath(__file__))
    # The module lies two folders up in a source tree, and in python/ beside an installed site/.
    _places = [each for each in (os.path.dirname(os.path.dirname(_here)), os.path.join(_here, "..", "python"))
               if os.path.isdir(os.path.join(each, "onward", "_script"))]
    _given = [each for each in sys.path if os.path.realpath(each) != _here]
    # pip installs the module for one Python, and torchrun may run another.
    # That folder is in sys.path for this import alone, so the script sees none of its other packages.
    _of_pip = glob.glob(os.path.join(glob.escape(_here), "..", "..", "..", "lib*", "python*", "*-packages"))
    sys.path[:] = _places[:1] + _given + _of_pip
    from onward._script import entry
    sys.path[:] = _given + [os.path.normpath(each) for each in _places[:1] if each not in _given]
    entry.main(sys.argv[1:])
