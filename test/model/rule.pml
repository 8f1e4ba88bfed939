/*
 * The rule of docs/explanation/replica-safety.md, through one replica move and one change of the
 * attachment, with or without dual-primary mode. The names follow
 * coordinator/src/kinds/storage/replica.
 */
#include "drbd.pml"

/* The parts that a run can leave out. */
#define DETACH_EPOCH     1
#define OUTVOTING        2
#define EVERY_MEMBERSHIP 3
#define KEEPING_UP       4
#define UNBROKEN_REPORTS 5
#define RELEASE_EPOCH    6
#define QUORUM_TRUST     7
#define ATTACH_GUARD     8
#define MEMBERSHIP_GUARD 9
#define REMOVAL_GUARD    10
#define HANDOVER_GUARD   11

/* What the rule must allow. A run that looks for one of these stops when it gets there. */
#define FAILOVER 12
#define MOVE     13
#define HEALING  14
#define HANDOVER 15

byte variant;
#define WITHOUT(part)  (variant == part)
#define REACHED(goal)  assert(variant != goal)

byte partitionsLeft;
bool canAttach = true;

/* The desired state. */
byte members = ABC;
byte attached = ONLY(A);
byte unapplied = ONLY(A);   /* nodes that have not received their latest epoch */

/* The last reports. */
byte offline;
byte reconnected;           /* the node whose report follows a gap */
byte acknowledged = ABC & ~ONLY(A);
byte saysLinks[4];
byte saysInSync[4];
byte saysQuorate;
byte saysComplete;
byte saysPrimary;

/* The rule's own records. */
byte writers = ONLY(A);
byte released;
byte wasOutvoted;
byte oldest[4];             /* the oldest membership that each writer may have */
byte current;
bool isQuorumTrusted = true;

hidden byte replica, other, proofRound, keepsUp, isProven, inSync, unconfirmed, outvoted;

#define COPIES  (members & diskful)
#define FRESH   (acknowledged & members & ~offline)
#define IS_SHARED (SIZE(attached) == 2)
#define SERVING (IS_SHARED -> 0 : attached & saysPrimary & saysQuorate)
#define STOPPED ((wasOutvoted | poweredOff) & ~released)

#define SEES_A(n) (IN(members, n) && IN(saysLinks[n], A))
#define IS_LOST_A (IN(offline, A) && !SEES_A(B) && !SEES_A(C) && !SEES_A(D))

/* A move passes through ABC, ABCD and its result. */
#define HOLDS_MAJORITY(n, writer, counted) (IN(saysQuorate & saysComplete, n) && \
  MAJORITY(saysLinks[n] & (counted), members) && \
  (WITHOUT(EVERY_MEMBERSHIP) || oldest[writer] == members || \
   (MAJORITY(saysLinks[n] & (counted), oldest[writer]) && MAJORITY(saysLinks[n] & (counted), ABCD))))

#define IS_VOUCHED_FOR(n, writer) \
  (IN(released & current, writer) && (n == writer || IN(saysInSync[writer], n)))

/* The two assumptions about a lost writer; see "Limits" in the manual. */
#define REPORTS_HAVE_ARRIVED (!(offline & writers) || !(unreported & members & ~offline))
#define REPLACED (wasOutvoted | (ABCD & ~members & ~ONLY(D)) | (attached -> primary & ~attached : 0))

#define beginEpoch(nodes) unapplied = unapplied | (nodes); acknowledged = acknowledged & ~(nodes)

inline findOutvoted() {
  outvoted = 0;
  EACH(replica) {
    WHEN(IS_LOST_A && IN(current & FRESH, replica) && HOLDS_MAJORITY(replica, A, FRESH)) outvoted = ONLY(A) END
  }
  WHEN(WITHOUT(OUTVOTING)) outvoted = offline END
}

inline staysCurrent(n, gaps) {
  keepsUp = IN(saysComplete & COPIES, n);

  EACH(other) {
    WHEN(other != n && IN(writers & ~STOPPED, other) && !IS_VOUCHED_FOR(n, other) && !WITHOUT(KEEPING_UP))
      keepsUp = keepsUp && !IN(offline, n) && (!IN(gaps, n) || WITHOUT(UNBROKEN_REPORTS)) &&
        (IN(saysLinks[n], other) || HOLDS_MAJORITY(n, other, ABCD))
    END
  }
}

inline isProvenCurrent(n) {
  /* It has been compared with every other replica, or has a quorum that can be trusted. */
  isProven = !(COPIES & ~saysLinks[n]) ||
    ((isQuorumTrusted || WITHOUT(QUORUM_TRUST)) && IN(saysQuorate, n) && MAJORITY(saysLinks[n], members));

  /* It is in sync with the writer, or with a current replica that no writer can have passed by. */
  EACH(other) {
    WHEN(IN(current & saysInSync[n], other))
      isProven = isProven || !(writers & ~STOPPED & ~ONLY(other)) ||
        (IN(SERVING & FRESH, other) && IN(saysInSync[other] & saysQuorate, n))
    END
  }

  staysCurrent(n, 0);
  isProven = IN(FRESH & saysComplete, n) &&
    ((isProven && keepsUp) || IN(SERVING, n))
}

inline updateWriters() {
  WHEN(!IS_LOST_A) wasOutvoted = 0 END;
  writers = writers & (members | released);

  EACH(other) {
    WHEN(IN(writers & ~released & FRESH, other) && !(current & members & ~acknowledged)) oldest[other] = members END;

    WHEN(IN(writers & ~attached & ~released & ~saysPrimary, other) &&
         (IN(acknowledged, other) || WITHOUT(DETACH_EPOCH)))
      ADD(released, other);
      EACH(replica) {
        WHEN(IN(COPIES, replica) && !IS_VOUCHED_FOR(replica, other) && !WITHOUT(RELEASE_EPOCH)) beginEpoch(ONLY(replica)) END
      }
    END
  }
}

inline updateCurrentReplicas() {
  EACH(replica) {
    staysCurrent(replica, reconnected);
    WHEN(!keepsUp) REMOVE(current, replica) END
  }

  for (proofRound : 1 .. 2) {
    EACH(replica) {
      WHEN(IN(COPIES & ~current, replica))
        isProvenCurrent(replica);
        PUT(current, replica, isProven)
      END
    }
  }

  inSync = current & FRESH;
  EACH(replica) {
    WHEN(IN(COPIES, replica)) inSync = inSync & saysInSync[replica] END
  }
  WHEN(inSync == COPIES) isQuorumTrusted = true END
}

/* The verdicts that the guards use. */
byte confirmed;    /* current, and judged after the last write of each released writer */
byte mayStillWrite;

inline deriveVerdicts() {
  confirmed = current;
  EACH(other) {
    unconfirmed = 0;
    EACH(replica) {
      WHEN(IN(released, other) && IN(current & ~acknowledged, replica) && !IS_VOUCHED_FOR(replica, other)) ADD(unconfirmed, replica) END
    }
    confirmed = confirmed & ~unconfirmed;

    WHEN(IN(released, other) && !unconfirmed) REMOVE(writers, other) END;
    WHEN(!IN(writers, other)) REMOVE(released, other); oldest[other] = 0 END
  }

  findOutvoted();
  mayStillWrite = writers & ~released & ~STOPPED & ~outvoted
}

#define OUTVOTED (writers & ~released & ~mayStillWrite & ~poweredOff)

inline reconfigure() {
  wasOutvoted = OUTVOTED;
  beginEpoch(members)
}

#define USABLE (confirmed & ~offline)
#define CAN_CHANGE_VOTERS (WITHOUT(MEMBERSHIP_GUARD) || !(mayStillWrite & ~(saysPrimary & saysQuorate) & ~confirmed))

#define IN_SYNC(n)  (IN(complete, n) -> links[n] & complete : 0)
#define HAS_NEWS(n) (IN(unreported | offline | ~(acknowledged | unapplied), n) || \
                     saysInSync[n] != IN_SYNC(n) || IN(saysPrimary ^ primary, n))

inline report(n) {
  saysLinks[n] = links[n];
  saysInSync[n] = IN_SYNC(n);
  PUT(saysQuorate, n, IN(quorate, n));
  PUT(saysComplete, n, IN(complete, n));
  PUT(saysPrimary, n, IN(primary, n));
  PUT(acknowledged, n, !IN(unapplied, n));

  reconnected = reconnected | ((gap | offline) & ONLY(n));
  REMOVE(gap, n);
  REMOVE(offline, n);
  REMOVE(unreported, n)
}

inline applyDesiredState(n) {
  REMOVE(unapplied, n);
  configured[n] = members;

  /* A primary writes whenever DRBD gives it quorum, which also stands for a late promotion. */
  PUT(primary, n, IN(attached, n))
}

#define ATTACHABLE (isQuorumTrusted -> current : confirmed)

/* `source` has the node that stays attached for a live migration, if any. */
inline attach(n, source) {
  canAttach && !IN(attached, n) && !(mayStillWrite & ~source) && REPORTS_HAVE_ARRIVED &&
  !(source & ~(attached & ~offline & saysLinks[n])) &&
  IN(COPIES & saysComplete & saysQuorate, n) &&
  (IN(ATTACHABLE, n) || WITHOUT(ATTACH_GUARD)) ->
  canAttach = false;
  reconfigure();
  attached = source | ONLY(n);
  PUT(idle, n, source);
  ADD(writers, n);
  oldest[n] = members
}

/* The source is lost, or reports that its guest is gone. The guest may then start on the target. */
inline settleHandover() {
  IS_SHARED && REPORTS_HAVE_ARRIVED && (!HAS_NEWS(A) || !IN(mayStillWrite, A)) ->
  PUT(idle, A, !offline);
  beginEpoch(ONLY(A));

  if
  :: WITHOUT(HANDOVER_GUARD) ||
     (!offline && IN(saysInSync[A], B) && IN(saysLinks[B], A)) ||
     (IN(ATTACHABLE, B) && (offline || IN(saysLinks[A], B))) ->
     REACHED(HANDOVER);
     attached = ONLY(B);
     REMOVE(idle, B)
  :: else -> attached = 0; beginEpoch(ONLY(B))
  fi
}

inline removeSource(n) {
  members == ABCD && !IS_SHARED && IN(saysComplete, D) && !IN(mayStillWrite, n) &&
  CAN_CHANGE_VOTERS && REPORTS_HAVE_ARRIVED && ((USABLE & ~ONLY(n)) || WITHOUT(REMOVAL_GUARD)) ->
  WHEN(!offline) REACHED(MOVE) END;
  WHEN(IN(offline & primary & ~poweredOff, n)) REACHED(HEALING) END;

  reconfigure();
  REMOVE(members, n);
  REMOVE(attached, n);
  isQuorumTrusted = false
}

init {
  d_step {
    c_code {
      now.variant = atoi(getenv("VARIANT"));
      now.partitionsLeft = atoi(getenv("PARTITIONS"));
      now.diskful = atoi(getenv("DISKFUL"));
    };
    complete = ABC & diskful;
    hasAllWrites = complete;
    quorate = complete;
    current = complete;
    saysComplete = complete;
    saysQuorate = complete;
    oldest[A] = ABC;
    links[D] = ONLY(D);
    for (node : A .. C) {
      configured[node] = ABC;
      links[node] = ABC;
      saysLinks[node] = ABC;
      saysInSync[node] = (IN(complete, node) -> complete : 0)
    }
    mayStillWrite = writers;
    confirmed = current
  }

  do
  :: atomic {
    if
    /* The network splits in any way, or heals. */
    :: partitionsLeft -> partitionsLeft--; select(side : 0 .. 7)
    :: IN(members & ~offline, A) -> ADD(offline, A)

    /* DRBD. The new replica syncs from whichever peer it reaches. */
    :: d_step { IN(primary & quorate & ~idle, A) -> write(A); skip }
    :: d_step { IN(primary & quorate & ~idle, B) -> write(B); WHEN(IN(primary & ~idle & ~poweredOff, A)) REACHED(FAILOVER) END }
    :: !IN(complete, D) && (links[D] & complete) -> ADD(complete, D)

    /* The agents of A and B can lag behind by any amount. */
    :: d_step { IN(members & ~poweredOff, A) && HAS_NEWS(A) -> report(A) }
    :: d_step { IN(members, B) && HAS_NEWS(B) -> report(B) }
    :: d_step { IN(unapplied & ~offline, A) -> applyDesiredState(A) }
    :: d_step { IN(unapplied, B) -> applyDesiredState(B) }

    /* A guard counts an outvoted writer as stopped, like assessVolume(). */
    :: OUTVOTED != wasOutvoted && REPORTS_HAVE_ARRIVED -> wasOutvoted = OUTVOTED

    /* The coordinator fences, detaches, attaches, and starts and ends the move. */
    :: IS_LOST_A && !poweredOff && REPORTS_HAVE_ARRIVED -> ADD(poweredOff, A)
    :: attached == ONLY(A) -> attached = 0; beginEpoch(ONLY(A))
    :: d_step { attach(B, 0) }
    :: d_step { attach(B, ONLY(A)) }
    :: d_step { settleHandover() }
    :: members == ABC && (current & ~offline) && CAN_CHANGE_VOTERS && REPORTS_HAVE_ARRIVED ->
       members = ABCD; reconfigure(); isQuorumTrusted = false
    :: d_step { removeSource(A) }
    :: d_step { removeSource(B) }
    fi;

    d_step {
      /* The agents of C and D react at once, which keeps the state space small. */
      applyDesiredState(C);
      applyDesiredState(D);
      barred = REPLACED;
      settle();
      report(C);
      report(D);

      updateWriters();
      updateCurrentReplicas();
      deriveVerdicts();
      reconnected = 0;

      /* Shown when a counterexample is replayed. */
      printf("members %x attached %x offline %x off %x | side %x primary %x quorate %x data %x | ",
        members, attached, offline, poweredOff, side, primary, quorate, hasAllWrites);
      printf("fresh %x unreported %x writers %x outvoted %x current %x trusted %d\n",
        FRESH, unreported, writers, wasOutvoted, current, isQuorumTrusted);

      /* A replica that stays has every acknowledged write. */
      assert(hasAllWrites & members)
    }
  }
  od
}
