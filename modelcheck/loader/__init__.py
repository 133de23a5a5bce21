"""The loader: parse and execute a spec file, and collect what its spec classes declare.

`spec_file.py` substitutes the parameters, expands the processes (`syntax/processes/`), executes the
file and collects its spec classes.  `declarations/` finds their fields and methods, and evaluates
their annotations, for both tiers.  `lints/` needs only the syntax tree.

Each execution has its own copy of the user's modules, and none stays in `sys.modules`.  Code that
calls the spec must be within its *import scope*, which swaps them back in.  Otherwise `pickle` or
`import_module` finds another copy.

    module_table          implements the scope; `lang/import_scope.py` finds it from a spec class
    syntax/inner_imports  puts each `import` within a function in that scope, whoever calls it
    module_origin         where a module lies, and each policy that treats a library differently
"""
