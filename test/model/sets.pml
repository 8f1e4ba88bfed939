/* Sets of four nodes, as bit masks. */

#define A 0
#define B 1
#define C 2
#define D 3

#define ALL            15
#define ONLY(n)        (1 << (n))
#define IN(set, n)     (((set) >> (n)) & 1)
#define BUT(set, n)    ((set) & ~ONLY(n))
#define SIZE(set)      (IN(set, A) + IN(set, B) + IN(set, C) + IN(set, D))
#define ADD(set, n)    set = set | ONLY(n)
#define REMOVE(set, n) set = BUT(set, n)
#define PUT(set, n, c) set = BUT(set, n) | ((c) -> ONLY(n) : 0)

/* The nodes m for which test(m, x) holds. */
#define THOSE(test, x) (test(A, x) | test(B, x) << B | test(C, x) << C | test(D, x) << D)

#define EACH(n)   for (n : A .. D)
#define WHEN(c)   if :: else -> skip :: (c) ->
#define END       fi
#define MIN(x, y) ((x) < (y) -> (x) : (y))
#define MAX(x, y) ((x) > (y) -> (x) : (y))
