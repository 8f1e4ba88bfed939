/*
 * The world that the rule has to cope with: one volume on DRBD 9, its agents and the network.
 *
 * A is attached at the start, and is the node that can be lost. C is the third data replica or the
 * tiebreaker. D is the target of the move, which starts empty.
 */
#include "sets.pml"

byte diskful;        /* all nodes but the tiebreaker */
byte side;           /* the nodes on one side of the network partition */
byte poweredOff;
byte configured[4];  /* the voters in each node's DRBD configuration */
byte links[4];       /* each node and its connected peers */
byte quorate = ABC;
byte primary;
byte idle;           /* the end of a live migration that has no running guest */
byte complete;       /* UpToDate, as opposed to Inconsistent */
byte hasAllWrites;   /* the truth, which neither DRBD nor the coordinator knows */
byte unreported;     /* nodes with a change that the coordinator has not heard of */
byte gap;            /* nodes with a change that it will never hear of */

hidden byte node, peer, connected, voters, absent, hasQuorum, barred;

#define CONNECTS(m, n) (IN(side, m) == IN(side, n) && !IN(poweredOff, m) && !IN(poweredOff, n) && \
                        IN(configured[m], m) && IN(configured[m], n) && \
                        IN(configured[n], n) && IN(configured[n], m))

/* Follows calc_quorum() in DRBD's drbd_state.c. An empty replica votes like any other. */
inline computeQuorum(n) {
  voters = configured[n] & diskful;
  absent = voters & ~connected;

  hasQuorum = MAJORITY(connected, voters) ||
    /* A tiebreaker keeps quorum, but never grants it. */
    (IN(quorate, n) && 2 * SIZE(absent) == SIZE(voters) && (connected & ~diskful)) ||
    /* Nodes that left earlier lose their votes, unless they could form a majority. */
    (IN(quorate, n) && !(absent & links[n]) && !MAJORITY(absent, voters));

  hasQuorum = hasQuorum && IN(voters, n) && !IN(poweredOff, n)
}

/* Connected replicas with complete data compare generations, and the older one resyncs. */
inline resync() {
  EACH(peer) {
    EACH(node) {
      WHEN(IN(complete, node) && (links[node] & hasAllWrites)) ADD(hasAllWrites, node) END
    }
  }
}

/* Derives connections and quorum. The nodes in `barred` keep quorum, but do not regain it. */
inline settle() {
  EACH(node) {
    connected = ONLY(node);
    EACH(peer) {
      WHEN(CONNECTS(node, peer)) ADD(connected, peer) END
    }

    computeQuorum(node);
    WHEN(IN(barred, node) && !IN(quorate, node)) hasQuorum = false END

    /* An agent reports every change in order, so a skipped one stands for a broken session. */
    WHEN(connected != links[node] || hasQuorum != IN(quorate, node))
      gap = gap | (unreported & diskful & ONLY(node));
      ADD(unreported, node)
    END;

    links[node] = connected;
    PUT(quorate, node, hasQuorum)
  }
  resync()
}

inline write(n) {
  /* The volume has one writer, which builds on every acknowledged write. */
  assert((primary & quorate & ~idle) == ONLY(n));
  assert(IN(hasAllWrites, n));

  hasAllWrites = ONLY(n);
  resync()
}
