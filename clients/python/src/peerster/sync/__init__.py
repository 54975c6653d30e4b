"""The synchronous client, which ``peerster`` re-exports.

scripts/generate/unasync.py generates every module except ``_grpc`` from ``peerster.aio``.
"""
