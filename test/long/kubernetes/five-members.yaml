# A self-organizing cluster without volumes. Its only seed node is the first pod that a rolling update replaces.
name: lab
nodes: 5
join: [n5]
