---- MODULE UndirectedGraphs ----
LOCAL INSTANCE Primitives
LOCAL INSTANCE Naturals
LOCAL INSTANCE FiniteSets

LOCAL Component(G, a) ==
  Fold(LAMBDA found, step : found \cup {b \in G.node : \E c \in found : {b, c} \in G.edge},
       {a}, Listed(1..Cardinality(G.node)))
IsUndirectedGraph(G) ==
  G = [node |-> G.node, edge |-> {e \in G.edge : e \subseteq G.node /\ Cardinality(e) \in 1..2}]
IsLoopFreeUndirectedGraph(G) == IsUndirectedGraph(G) /\ \A e \in G.edge : Cardinality(e) = 2
UndirectedSubgraph(G) ==
  UNION {[node : {S}, edge : SUBSET (G.edge \cap {{a, b} : a, b \in S})] : S \in SUBSET G.node}
AreConnectedIn(a, b, G) == a \in G.node /\ b \in Component(G, a)
ConnectedComponents(G) == {Component(G, a) : a \in G.node}
IsStronglyConnected(G) == Cardinality(ConnectedComponents(G)) = 1
====
