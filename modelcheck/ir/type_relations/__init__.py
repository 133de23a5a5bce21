"""Relations and operations on IR types.

`compatibility`  assignability and comparability
`overlap`        whether values of different types can compare equal in CPython
`joins`          least upper bounds, in three variants that treat bounds differently
`bounds`         erasing, widening and narrowing bounds
`value_types`    the narrowest type of a value
`ordering`       support for `<`, and defined iteration order
`accessors`      union members, element types and item types
"""
