"""Translate the entries of a log to steps of a spec, by name or by a mapping file.

A mapping file is written with the public package `modelcheck.logs`; this one applies it.
"""
