# The versions with which the example is tested. It needs only Python, web3 and websockets.
channels:
  - conda-forge
  - nodefaults
dependencies:
  - python=3.13
  - web3=7.14.1
  - eth-account=0.13.7
  - rlp=4.1.0
  - websockets=15.0.1
  - mypy=1.20.0
  - ruff=0.16.9
