---- MODULE Folds ----

MapThenFoldSet(op(_, _), base, f(_), choose(_), S) ==
  LET RECURSIVE FoldRest(_)
      FoldRest(rest) ==
        IF rest = {} THEN base ELSE LET x == choose(rest) IN op(f(x), FoldRest(rest \ {x}))
  IN FoldRest(S)
====
