---- MODULE Graphs ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE FiniteSets
LOCAL INSTANCE Sequences
LOCAL INSTANCE SequencesExt
LOCAL INSTANCE Relation

IsDirectedGraph(G) == G = [node |-> G.node, edge |-> G.edge \cap (G.node \X G.node)]
IsUndirectedGraph(G) == IsDirectedGraph(G) /\ \A <<a, b>> \in G.edge : <<b, a>> \in G.edge
DirectedSubgraph(G) ==
  UNION {[node : {S}, edge : SUBSET (G.edge \cap (S \X S))] : S \in SUBSET G.node}
Transpose(G) == [node |-> G.node, edge |-> {<<b, a>> : <<a, b>> \in G.edge}]
Successors(G, a) == {b \in G.node : <<a, b>> \in G.edge}
Predecessors(G, b) == {a \in G.node : <<a, b>> \in G.edge}
SimplePath(G) ==
  LET longer(p) == {Append(p, b) : b \in Successors(G, Last(p)) \ ToSet(p)}
  IN Fold(LAMBDA paths, step : paths \cup UNION {longer(p) : p \in paths},
          {<<a>> : a \in G.node}, Listed(1..Cardinality(G.node)))
ConnectionsIn(G) == ReflexiveTransitiveClosure([a, b \in G.node |-> <<a, b>> \in G.edge], G.node)
AreConnectedIn(a, b, G) == a \in G.node /\ b \in G.node /\ ConnectionsIn(G)[a, b]
IsStronglyConnected(G) == LET C == ConnectionsIn(G) IN \A a, b \in G.node : C[a, b]
IsTreeWithRoot(G, root) ==
  /\ IsDirectedGraph(G) /\ root \in G.node
  /\ \A <<a, b>> \in G.edge : a # root /\ Successors(G, a) = {b}
  /\ \A a \in G.node : AreConnectedIn(a, root, G)
====
