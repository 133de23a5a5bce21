from typing import NamedTuple

from modelcheck import Spec, action, final, invariant, require

N = 3
MAX_POSTS = 3


class Post(NamedTuple):
    author: int
    clock: tuple[int, ...]


def happened_before(a: Post, b: Post) -> bool:
    return a != b and all(x <= y for x, y in zip(a.clock, b.clock))


class CausalChat(Spec):
    vc: list[list[int]] = [[0] * N for _ in range(N)]
    posts: set[Post] = set()
    timeline: list[list[Post]] = [[] for _ in range(N)]

    @action(by="p")
    def post(self, p: int):
        require(p in range(N) and len(self.posts) < MAX_POSTS and self.vc[p][p] == 0)
        self.vc[p][p] += 1
        post = Post(p, tuple(self.vc[p]))
        self.posts.add(post)
        self.timeline[p].append(post)

    @action(by="p")
    def show(self, p: int, post: Post):
        require(p in range(N) and post in self.posts)
        author, clock = post
        mine = self.vc[p]
        require(clock[author] == mine[author] + 1)
        require(all(clock[k] <= mine[k] for k in range(N) if k != author))
        self.vc[p] = list(map(max, mine, clock))
        self.timeline[p].append(post)

    @invariant
    def causal_order(self):
        return not any(
            happened_before(later, earlier)
            for line in self.timeline
            for i, earlier in enumerate(line)
            for later in line[i + 1:]
        )

    @final
    def all_shown(self):
        return all(len(line) == MAX_POSTS for line in self.timeline)
