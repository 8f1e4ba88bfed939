/*
 * The rule of docs/explanation/replica-safety.md for a diskless writer on three data replicas,
 * through its reboot and its detach. Unlike in rule.pml, each link fails on its own, so a replica
 * can vote for a writer that it does not reach.
 */
#include "sets.pml"

#define WRITER D

/* The parts that a run can leave out. */
#define QUORUM_TRUST 1
#define CONFIRMATION 2
#define REBOOT_EPOCH 3

/* What the rule must allow. A run that looks for one of these stops when it gets there. */
#define DEGRADED_RESTART 4
#define DEGRADED_DETACH  5

byte variant;
#define WITHOUT(part)  (variant == part)
#define REACHED(goal)  assert(variant != goal)

/* DRBD. */
byte partitionsLeft;
byte links[4] = ABCD;       /* each node and its connected peers */
byte upToDate = ABC;        /* as opposed to Outdated */
byte hasAllWrites = ABC;    /* the truth, which neither DRBD nor the coordinator knows */
bool isPrimary = true;
bool knowsNewest = true;    /* the writer has seen the newest data generation since it booted */
bool hasRebooted;

/* The reports. */
byte unreported;            /* replicas with a change that the coordinator has not heard of */
byte gap;                   /* replicas with a change that it will never hear of */

/* The rule's own records. */
byte current = ABC;
byte fresh = ABC;
bool isReleased;
bool isConfirmed = true;

byte chosen;
hidden byte node, peer, hop, nextLinks[4], informed, keepsUp, isProven;

#define IS_QUORATE(n) (IN(upToDate, n) && MAJORITY(links[n], ABC))
#define USABLE        (links[WRITER] & upToDate & (knowsNewest -> hasAllWrites : ABC))
#define SERVES(n)     (IN(USABLE, n) && IS_QUORATE(n))

/* A diskless node borrows the quorum of any one peer. */
#define HAS_QUORUM    (SERVES(A) || SERVES(B) || SERVES(C) || (USABLE && MAJORITY(links[WRITER], ABC)))

inline noteChange(n) {
  gap = gap | (unreported & ONLY(n));
  ADD(unreported, n)
}

/* An outdated replica becomes UpToDate beside any peer that is, even a stale one. */
inline resync() {
  for (hop : 1 .. 2) {
    for (node : A .. C) {
      WHEN(links[node] & hasAllWrites) ADD(hasAllWrites, node) END;
      WHEN(!IN(upToDate, node) && (links[node] & upToDate)) ADD(upToDate, node); noteChange(node) END
    }
  }
  knowsNewest = knowsNewest || (links[WRITER] & hasAllWrites)
}

/* `chosen` has one bit for each of the six links. */
inline setLinks() {
  EACH(node) { nextLinks[node] = ONLY(node) }
  EACH(node) {
    for (peer : node + 1 .. D) {
      WHEN(chosen & 1) ADD(nextLinks[node], peer); ADD(nextLinks[peer], node) END;
      chosen = chosen >> 1
    }
    WHEN(node != WRITER && nextLinks[node] != links[node]) noteChange(node) END;
    links[node] = nextLinks[node]
  }
  resync()
}

inline write() {
  assert(USABLE & hasAllWrites);
  WHEN(hasRebooted && isConfirmed && links[WRITER] != ABCD) REACHED(DEGRADED_RESTART) END;
  hasAllWrites = USABLE & hasAllWrites;

  /* The replicas that learn of the write without receiving it outdate themselves. */
  informed = hasAllWrites;
  for (hop : 1 .. 2) {
    for (node : A .. C) {
      WHEN(links[node] & informed) ADD(informed, node) END;
      WHEN(IN(informed & upToDate & ~hasAllWrites, node)) REMOVE(upToDate, node); noteChange(node) END
    }
  }
  skip
}

/* The coordinator judges a replica by its report, like updateCurrentReplicas(). */
inline report(n) {
  keepsUp = IN(upToDate, n) && (IN(links[n], WRITER) || IS_QUORATE(n));
  isProven = (links[n] & upToDate) == ABC || (WITHOUT(QUORUM_TRUST) && IS_QUORATE(n));
  PUT(current, n, keepsUp && (IN(current & ~gap, n) || isProven));

  ADD(fresh, n);
  REMOVE(unreported, n);
  REMOVE(gap, n)
}

inline reboot() {
  hasRebooted = true;
  isPrimary = false;
  knowsNewest = false;
  resync();

  isConfirmed = WITHOUT(CONFIRMATION);
  WHEN(!WITHOUT(REBOOT_EPOCH)) fresh = 0 END
}

init {
  c_code {
    now.variant = atoi(getenv("VARIANT"));
    now.partitionsLeft = atoi(getenv("PARTITIONS"));
  };

  do
  :: atomic { partitionsLeft -> partitionsLeft--; select(chosen : 0 .. 63); skip; d_step { setLinks() } }
  :: d_step { isPrimary && HAS_QUORUM -> write() }
  :: d_step { !hasRebooted && !isReleased -> reboot() }

  /* The agents of all replicas can lag behind by any amount. */
  :: d_step { report(A) }
  :: d_step { report(B) }
  :: d_step { report(C) }

  /* reachesCurrentData() in the coordinator, and mayBePrimary() in the agent. */
  :: d_step { !isConfirmed && (links[WRITER] & upToDate & current & fresh) -> isConfirmed = true }
  :: d_step { !isReleased && (isConfirmed || links[WRITER] == ABCD) -> isPrimary = true }

  /* After the detach, a current replica can be attached, or outlive the others. */
  :: d_step { !isReleased -> isReleased = true; isPrimary = false; fresh = 0; resync() }
  :: d_step {
       isReleased && (current & fresh) ->
       assert(!(current & fresh & ~hasAllWrites));
       WHEN(hasAllWrites != ABC) REACHED(DEGRADED_DETACH) END
     }
  od
}
