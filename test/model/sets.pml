/* Sets of four nodes, as bit masks. */

#define A 0
#define B 1
#define C 2
#define D 3

#define ONLY(n)        (1 << (n))
#define IN(set, n)     (((set) >> (n)) & 1)
#define SIZE(set)      (IN(set, A) + IN(set, B) + IN(set, C) + IN(set, D))
#define ADD(set, n)    set = set | ONLY(n)
#define REMOVE(set, n) set = set & ~ONLY(n)
#define PUT(set, n, c) set = (set & ~ONLY(n)) | ((c) -> ONLY(n) : 0)
#define EACH(n)        for (n : A .. D)
#define WHEN(c)        if :: else -> skip :: (c) ->
#define END            fi

#define MAJORITY(present, voters) (2 * SIZE((present) & (voters)) > SIZE(voters))

#define ABC  7
#define ABCD 15
