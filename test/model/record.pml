/* The volume's record, what the agents make of it, and what the coordinator hears from them. */

byte replicas;     /* the data replicas, with the retired ones */
byte retired;
byte provenCopies; /* the number of disks that every write is on, unless a sole copy is listed */

byte writers;      /* the nodes that may write: Attached, Detaching, or Replaced but not Stopped */
byte attached;
byte refused;      /* Replaced or Stopped */
byte unconfirmed;
byte target;       /* the target of a live migration, until it is confirmed */
byte excluded;     /* the replicas that are refused while there are two primaries */

byte listed;       /* the sole copies */
byte alone;        /* those in stage Alone; the others are Ending or Guarded */
byte borrowing;    /* those that are remote */

#define STAYING   (replicas & ~retired)
#define COPIES    MAX(2, MIN(wanted, SIZE(STAYING)) / 2 + 1)
#define CONFIRMED (attached & ~unconfirmed)
#define ADMITTED  (STAYING & ~excluded)
#define IS_DUAL   (target && (SIZE(writers) > 1 || !(target & writers)))

/*
 * Reports can be late by any amount. These sets hold all that a node could have reported at any
 * moment of its latest epoch, with the best links. The coordinator may act on any of it.
 */
byte compared[4];  /* the disks that DRBD had compared with its own, which stayed UpToDate */
byte sawCopies;    /* the nodes that saw COPIES staying replicas in sync */
byte sawAll;       /* the nodes that saw all admitted replicas in sync */
byte sawPartner;   /* the nodes of a migration that saw the other one with the same data */
byte lagging;      /* the nodes that have not reported `configured` */

inline beginEpoch(concerned) {
  EACH(node) {
    WHEN(IN(concerned, node)) compared[node] = 0 END
  }
  sawCopies = sawCopies & ~(concerned);
  sawAll = sawAll & ~(concerned);
  sawPartner = sawPartner & ~(concerned)
}

/* The desired state. A node that is retired or no longer a member is down. */
#define MEMBERS (STAYING | writers & remote)
#define REFUSED \
  ((WITHOUT(REFUSAL) -> 0 : refused) | (WITHOUT(REFUSAL_OF_EXCLUDED) -> 0 : excluded))
#define DESIRED_PEERS(n) (IN(MEMBERS, n) -> MEMBERS & ~BUT(REFUSED, n) : 0)

/* Two primaries need every disk. So does one that may lack the writes of the other's grant. */
#define NEEDS_ALL(n) \
  (IS_DUAL -> !WITHOUT(ALL_IN_DUAL) && (IN(target, n) || !WITHOUT(ALL_ON_THE_SOURCE)) : \
   IN(unconfirmed & pair, n) && BUT(listed, n) && !WITHOUT(ALL_BESIDE_AN_ENTRY))
#define DESIRED_COPIES(n) \
  (!IN(attached, n) || IN(alone, n) -> 0 : (NEEDS_ALL(n) -> MAX(COPIES, SIZE(ADMITTED)) : COPIES))

/* A source without a disk may borrow quorum only from the target. */
#define DESIRED_MUTED(n) (IS_DUAL && (pair & remote) && !IN(pair, n) && !WITHOUT(ONE_LENDER))

inline applyDesiredState(n) {
  peers[n] = DESIRED_PEERS(n);
  PUT(deferred, n, IN(attached & ~alone & primary, n) && (IN(deferred, n) || !copies[n]));
  copies[n] = DESIRED_COPIES(n);
  PUT(primary, n, IN(attached, n));
  PUT(muted, n, DESIRED_MUTED(n));

  WHEN(!IN(attached, n))
    REMOVE(guests, n);
    WHEN(IN(DISKLESS, n)) exposed = 0; sources = 0 END
  END
}

/* The worst agent takes each permission at once, and each restriction late or never. */
#define RESTRICTS(n) \
  ((peers[n] & ~DESIRED_PEERS(n)) || DESIRED_MUTED(n) && !IN(muted, n) || \
   (IN(primary, n) && (!IN(attached, n) || copies[n] < DESIRED_COPIES(n))))

inline catchUp(n) {
  IN(lagging, n) ->
  applyDesiredState(n);
  printf("%c applies its desired state\n", 'A' + n)
}

/* To save states, the model drops reports that no decision reads before the next epoch. */
#define READS_ALL \
  (WITHOUT(NO_OTHER_WRITER) || WITHOUT(RELEASE_EPOCH) || WITHOUT(STOP_EPOCH) || \
   WITHOUT(GUARDED_STAGE) || WITHOUT(RETIREMENT_EPOCH) || WITHOUT(WRITERS_REPORT))
#define READS_COMPARISONS(n) \
  (!writers || writers == (unconfirmed & (DISKLESS | ONLY(n))) || READS_ALL)
#define READS_SYNC(n) \
  (IN(listed & ~alone & ~borrowing, n) || READS_ALL || (target & ~writers) && IN(writers, n) || \
   (retired || provenCopies < COPIES) && (!writers || IN(CONFIRMED, n)))

/* The handshake decides this, so it holds before the bitmaps are exchanged or a resync runs. */
#define COMPARED_WITH(n) \
  (THOSE(LINKED, n) & (THOSE(IS_NOT_NEWER, n) & ~DISKLESS | AHEAD_UNNOTICED(n) | \
    (WITHOUT(GENERATION_ORDER) -> INCONSISTENT : 0) | \
    (WITHOUT(FAILED_IS_UNCOMPARED) -> failed : 0)))

inline report(n) {
  /* Quorum would have taken effect if a deferred writer had seen a peer. */
  nodes = (IN(deferred, n) -> ONLY(n) : ALL);

  WHEN(READS_COMPARISONS(n) && IN(upToDate, n))
    compared[n] = compared[n] | nodes & COMPARED_WITH(n)
  END;

  WHEN(IS_DUAL && IN(pair & upToDate, n) && !(pair & ~(THOSE(LINKED, n) & THOSE(HAS_DATA_OF, n))))
    ADD(sawPartner, n)
  END;

  WHEN(READS_SYNC(n) && IN(upToDate | DISKLESS & primary, n))
    nodes = nodes & IN_SYNC_WITH(n) & STAYING;
    WHEN(SIZE(nodes) >= COPIES) ADD(sawCopies, n) END;
    WHEN((nodes & ADMITTED) == ADMITTED) ADD(sawAll, n) END
  END
}

inline runAgents() {
  EACH(node) {
    PUT(lagging, node, RESTRICTS(node));
    WHEN(!IN(lagging, node)) applyDesiredState(node) END
  }
  EACH(node) {
    WHEN(!IN(lagging, node)) report(node) END
  }
  skip
}
