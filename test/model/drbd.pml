/*
 * The world that the rule has to cope with: one volume on DRBD 9, and the invariants.
 *
 * Links have no state. At each step, any two nodes that are configured as peers may be connected or
 * not. A node that is lost takes no steps for a while, and returns with its old desired state.
 */

/* Each node's DRBD configuration. */
byte peers[4];  /* with the node itself, unless it is down */
byte copies[4]; /* the UpToDate disks that a primary's write needs; 0 with quorum off */
byte primary;
byte deferred;  /* primaries whose restored quorum has not taken effect */
byte muted;     /* secondaries that cannot reach their quorum, and so lend none */
byte pair;      /* the two nodes of a live migration, until one is confirmed */
byte overtaken; /* those of them that have missed a write while they were primary */

/* The disks. A write that misses a disk begins a generation, and an empty disk has generation 0. */
byte generation[4];
byte upToDate;
byte failed;

/* A primary without a disk. */
byte exposed; /* the generation that it has written, which it forgets when it reboots */
byte sources; /* the replicas beside which its agent may promote it */

/* The truth, which neither DRBD nor the coordinator knows. */
byte newest = 1; /* the generation with every acknowledged write */
byte guests;     /* the nodes with a running guest */
byte owner;      /* the node whose guest was started last */

/* The invariants. Each has a variable, so that Spin names the one that is broken. */
bool oneWriter = true, enoughDisks = true, hasAllWrites = true, keepsLastCopy = true;
bool checks_oneWriter, checks_enoughDisks, checks_hasAllWrites, checks_keepsLastCopy;
#define CHECK(invariant, condition) \
  invariant = (condition) || !checks_##invariant; assert(invariant)

#define LINKED(m, n)          (IN(peers[m], n) & IN(peers[n], m))
#define HAS_GENERATION(m, g)  (generation[m] == (g))
#define IS_NOT_NEWER(m, n)    (generation[m] <= generation[n])
#define DISKLESS              (remote | failed)
#define DATA_OF(n)            (IN(DISKLESS, n) -> exposed : generation[n])
#define HAS_DATA_OF(m, n)     (DATA_OF(m) == DATA_OF(n))
#define WITH_GENERATION(g)    (upToDate & THOSE(HAS_GENERATION, g))
#define IN_SYNC_WITH(n)       (THOSE(LINKED, n) & WITH_GENERATION(DATA_OF(n)))
#define INCONSISTENT          (ALL & ~upToDate & ~DISKLESS)

/* DRBD neither outdates nor disconnects a primary whose peers take the writes of another. */
#define AHEAD_UNNOTICED(n) \
  (IN(overtaken, n) -> \
   THOSE(LINKED, n) & upToDate & ~pair & ~THOSE(IS_NOT_NEWER, n) : 0)

/* Disk states decide only between equal generations, so an empty disk syncs from a stale one. */
#define CAN_SYNC(n, source) \
  (n != source && LINKED(n, source) && IN(upToDate, source) && IS_NOT_NEWER(n, source))

/* A resync between equal generations follows a crash or a write that was not acknowledged. */
inline startResync(n, source) {
  SIZE(replicas & INCONSISTENT) < resyncs && IN(upToDate & ~primary, n) && CAN_SYNC(n, source) ->
  REMOVE(upToDate, n);
  printf("%c starts to resync from %c\n", 'A' + n, 'A' + source)
}

inline finishResync(n, source) {
  !IN(DISKLESS, n) && CAN_SYNC(n, source) && !IN(WITH_GENERATION(generation[source]), n) ->
  generation[n] = generation[source];
  ADD(upToDate, n);
  printf("%c has resynced from %c\n", 'A' + n, 'A' + source)
}

/* Only the order of generations matters, so a step that leaves one unused closes the gap. */
inline compactGenerations() {
  for (nodes : 1 .. newest - 1) {
    WHEN(!THOSE(HAS_GENERATION, nodes) && exposed != nodes)
      EACH(node) {
        WHEN(generation[node] > nodes) generation[node]-- END
      }
      WHEN(exposed > nodes) exposed-- END;
      newest--
    END
  }
  skip
}

/* Quorum that is restored on a writer with too few disks takes effect when a peer connects. */
inline enforceQuorum(n) {
  IN(deferred, n) ->
  REMOVE(deferred, n);
  printf("quorum takes effect on %c\n", 'A' + n)
}

inline failDisk(n) {
  failuresLeft && IN(upToDate, n) ->
  failuresLeft--;
  REMOVE(upToDate, n);
  ADD(failed, n);
  exposed = (IN(primary, n) -> generation[n] : 0);
  printf("the disk of %c fails\n", 'A' + n)
}

/* The rule forbids both: a replica whose disk has failed can only be retired. */
inline reuseDisk(n) {
  IN(failed, n) && (WITHOUT(NO_REATTACH) || WITHOUT(NO_EMPTYING)) ->
  failed = 0;
  PUT(upToDate, n, WITHOUT(NO_REATTACH));
  WHEN(WITHOUT(NO_EMPTYING)) generation[n] = 0 END;
  printf("%c has a disk again\n", 'A' + n)
}

/* A node without a disk takes the data of any peer that has quorum, even if both are stale. */
inline promoteBeside(n, source) {
  IN(primary & guests & DISKLESS, n) && !exposed && IN(sources & upToDate, source) &&
  LINKED(n, source) && SIZE(IN_SYNC_WITH(source)) >= 2 ->
  exposed = generation[source];
  printf("%c is promoted beside %c\n", 'A' + n, 'A' + source);
  CHECK(hasAllWrites, exposed == newest)
}

/*
 * An Inconsistent disk takes writes too, but keeps its generation and does not count. A primary
 * without a disk borrows quorum from a peer, so one disk is enough for it.
 */
#define COUNTED(n, disks) \
  ((disks) | (WITHOUT(MINIMUM_REDUNDANCY) -> THOSE(LINKED, n) & INCONSISTENT : 0))
#define HAS_QUORUM(n, disks) \
  (IN(DISKLESS, n) -> (disks) & ~muted : \
   IN(disks, n) && (IN(deferred, n) || SIZE(COUNTED(n, disks)) >= copies[n]))

#define MAY_MISS(m) if :: IN(disks, m) && newest <= partitions -> REMOVE(disks, m) :: true fi

inline chooseDisks(n) {
  IN(primary & guests, n) && DATA_OF(n) ->
  disks = IN_SYNC_WITH(n) | AHEAD_UNNOTICED(n);
  MAY_MISS(A); MAY_MISS(B); MAY_MISS(C); MAY_MISS(D)
}

inline write(n) {
  WHEN(HAS_QUORUM(n, disks) && (newest <= partitions || !(WITH_GENERATION(DATA_OF(n)) & ~disks)))
    printf("%c writes to the disks %x\n", 'A' + n, disks);
    CHECK(oneWriter, n == owner);
    CHECK(hasAllWrites, DATA_OF(n) == newest);

    /*
     * A gap in the rule: a writer's disk can fail before the record says so, and it then counts
     * here although it lacks the write. With two copies, the other invariants still hold.
     */
    CHECK(enoughDisks, IN(listed, n) || SIZE(disks & replicas | failed & ONLY(n)) >= provenCopies);
    REACHED(BORROWED_WRITE, !listed && SIZE(disks) == 1);

    WHEN(disks != WITH_GENERATION(newest) || (failed & THOSE(HAS_GENERATION, newest)))
      overtaken = overtaken | pair & primary & ~DISKLESS & ~disks;
      newest++;
      EACH(node) {
        WHEN(IN(disks, node)) generation[node] = newest END
      }
      WHEN(IN(DISKLESS, n)) exposed = newest END
    END;

    REACHED(PAIR_FAILOVER, IN(primary & guests & refused, A) && n != A);
    REACHED(TRIPLE_FAILOVER, IN(primary & guests & refused, A) && n != A && !listed);
    REACHED(REMOTE_FAILOVER, (primary & guests & refused & remote) && exposed && !IN(remote, n));
    REACHED(RESTART_ON_A_PEER, IN(failed, A) && n != A && !listed)
  END
}
