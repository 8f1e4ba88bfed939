/*
 * The rule of docs/explanation/replica-safety.md: what the coordinator may decide, and on which
 * evidence. Conditions that only choose the moment are left out, so any writer can be replaced or
 * get a grant at any time. Safety therefore does not depend on fencing or on timers.
 */
#include "sets.pml"
#include "variants.pml"

byte node, nodes, disks; /* scratch variables, which are 0 between steps */

#include "drbd.pml"
#include "record.pml"

/* Current replicas. The answer holds only while no other node may write. */

#define UNCOMPARED(n) ((WITHOUT(RETIRED_IN_CURRENT) -> STAYING : replicas) & ~compared[n])
#define ENTRIES       (WITHOUT(SOLE_COPY_CHECK) -> 0 : listed)

/* Every write is on provenCopies disks, so one of them is among those compared. */
#define MEETS_EVERY_WRITE(n) (SIZE(UNCOMPARED(n)) < provenCopies || WITHOUT(COMPARISON_COUNT))

/* A local sole copy has every write. Those of a remote one can be on any disk but its own. */
#define MEETS_SOLE_COPIES(n) \
  (!(listed & ~borrowing & ~compared[n]) && \
   (!borrowing || SIZE(UNCOMPARED(n) & ~borrowing) <= WITHOUT(COMPARISON_OF_ALL)))

#define IS_CURRENT(n, unused) \
  (IN(STAYING & compared[n], n) && (ENTRIES -> MEETS_SOLE_COPIES(n) : MEETS_EVERY_WRITE(n)))
#define CURRENT THOSE(IS_CURRENT, 0)

/* A disk that has failed since its report keeps its generation here. */
#define CHECK_CURRENT(n) CHECK(hasAllWrites, generation[n] == newest || IN(failed, n))

/*
 * A stale replica's report can predate the resync of the peer that it was compared with. So a
 * change of the record that accepts more comparisons begins an epoch.
 */
inline relax(epochPart) {
  WHEN(!WITHOUT(epochPart)) beginEpoch(ALL) END
}

/* Sole copies. */

inline list(n) {
  listed = ONLY(n);
  borrowing = ONLY(n) & (remote | borrowing);
  alone = alone & listed
}

/* An entry that stayed on an earlier writer would vouch for it after n has written elsewhere. */
inline takeOverEntry(n) {
  WHEN(listed && !WITHOUT(PASSING_THE_ENTRY) || IN(remote, n) && !WITHOUT(REMOTE_ENTRY))
    list(n)
  END
}

/* Beside another primary, only the source gets a grant. The target depends on its disk. */
#define MAY_GRANT_IN_DUAL(n) (SIZE(writers) == 2 && (!IN(target, n) || WITHOUT(ONE_GRANT)))

inline grant(n) {
  IN(attached & ~alone & ~borrowing, n) && (IN(CONFIRMED, n) || MAY_GRANT_IN_DUAL(n)) ->
  printf("%c gets a grant\n", 'A' + n);
  CHECK_CURRENT(n);
  ADD(alone, n);
  WHEN(!WITHOUT(GRANT_RECORD)) ADD(listed, n) END
}

inline endGrant(n) {
  IN(alone, n) ->
  printf("the grant of %c is Ending\n", 'A' + n);
  REMOVE(alone, n);
  WHEN(!WITHOUT(GUARDED_STAGE)) beginEpoch(ONLY(n)) END
}

/* Only enough disks after `configured` show that quorum is in effect, and that peers caught up. */
inline unlist(n) {
  IN(listed & ~alone & ~borrowing, n) &&
  (!pair || IS_DUAL && IN(sawAll, n) || WITHOUT(TARGET_IN_SYNC)) &&
  (IN(sawCopies, n) || WITHOUT(SYNC_AFTER_GUARDING) && !IN(lagging, n)) ->
  printf("%c is no longer listed\n", 'A' + n);
  REMOVE(listed, n);
  relax(UNLISTING_EPOCH);
  REACHED(END_OF_A_GRANT, IN(attached, n) && newest > 1)
}

inline passEntry(n) {
  listed && !IN(listed, n) && !writers && IS_CURRENT(n, 0) ->
  printf("the entry passes to %c\n", 'A' + n);
  list(n);
  relax(PASSING_EPOCH)
}

/* What a writer wrote alone is lost with its disk, unless a peer has it. */
inline listFailedWriter(n) {
  IN(CONFIRMED & failed & ~borrowing & ~lagging, n) &&
  (IN_SYNC_WITH(n) || WITHOUT(PEER_BEFORE_REMOTE)) ->
  printf("%c is listed as remote\n", 'A' + n);
  listed = ONLY(n);
  borrowing = listed;
  alone = 0
}

/* Writers. */

/* A node without a disk is promoted only beside a current replica. */
#define HAS_PROOF(n) (IN(remote, n) -> CURRENT : IS_CURRENT(n, 0))

inline startGuest(n) {
  if
  :: IN(remote, n) -> sources = (WITHOUT(CURRENT_SOURCES) -> ALL : CURRENT)
  :: else -> CHECK_CURRENT(n)
  fi;
  takeOverEntry(n);
  ADD(guests, n);
  owner = n;
  beginEpoch(ALL)
}

#define IS_FREE(n) IN(attachable & ~writers & ~refused & ~lagging, n)

/* An attached node that still waits for this step has no state here, and needs no fencing. */
inline attach(n) {
  IS_FREE(n) && (!writers || WITHOUT(NO_OTHER_WRITER)) && HAS_PROOF(n) ->
  printf("%c is Attached\n", 'A' + n);
  ADD(writers, n);
  ADD(attached, n);
  startGuest(n)
}

inline beginMigration(n) {
  migrationsLeft && IS_FREE(n) && CONFIRMED && IN(STAYING, n) ->
  printf("%c is Waiting as a migration's target\n", 'A' + n);
  migrationsLeft--;
  target = ONLY(n);
  pair = writers | target;
  beginEpoch(ALL)
}

/* The replica may be the only one with a write from before the source needed the target. */
inline exclude(n) {
  IS_DUAL && IN(ADMITTED & ~pair, n) && SIZE(ADMITTED) > COPIES &&
  (sawPartner || WITHOUT(PARTNER_IN_SYNC)) ->
  printf("%c is excluded\n", 'A' + n);
  ADD(excluded, n);
  beginEpoch(ALL)
}

/* The source requires the target's disk, and has it in sync. */
inline attachTarget(n) {
  IN(target & ~writers, n) && (CONFIRMED & sawAll & ~alone & ~lagging) &&
  !((pair & remote) && (lagging & ADMITTED)) ->
  printf("%c is Attached as a migration's target\n", 'A' + n);
  ADD(writers, n);
  ADD(attached, n);
  unconfirmed = writers;
  beginEpoch(target)
}

/* QEMU does this, whatever DRBD's links are. */
inline switchOver(n) {
  IN(target & primary, n) && n != owner && IN(guests & writers, owner) ->
  printf("the guest moves to %c\n", 'A' + n);
  REMOVE(guests, owner);
  ADD(guests, n);
  owner = n
}

inline confirm(n) {
  IN(attached & unconfirmed, n) && writers == ONLY(n) &&
  (HAS_PROOF(n) || WITHOUT(PROOF_AFTER_MIGRATION)) ->
  printf("%c is confirmed\n", 'A' + n);
  REACHED(HANDOVER, IN(target & guests, n));
  unconfirmed = 0;
  target = 0;
  pair = 0;

  /* A diskless source that gets the guest back continues beside a current replica. */
  WHEN(IN(remote, n) && owner != n) exposed = 0 END;
  startGuest(n)
}

/* After a reboot, the agent of a writer without a disk waits for new sources. */
inline reboot(n) {
  IN(primary & DISKLESS, n) && exposed ->
  printf("%c reboots\n", 'A' + n);
  exposed = 0;
  WHEN(!WITHOUT(PROOF_AFTER_REBOOT))
    sources = 0;
    unconfirmed = unconfirmed | attached & ONLY(n);
    beginEpoch(ALL)
  END
}

inline detach(n) {
  IN(attached, n) ->
  printf("%c is Detaching\n", 'A' + n);
  REMOVE(attached, n);
  REMOVE(alone, n);
  beginEpoch(ONLY(n))
}

inline replace(n) {
  IN(writers & ~attached, n) && !refused ->
  printf("%c is Replaced\n", 'A' + n);
  ADD(refused, n)
}

/* The epoch makes every fresh report later than the last write. */
inline endWriter(n, epochPart) {
  WHEN(IN(writers, n) && !WITHOUT(epochPart)) beginEpoch(ALL) END;
  REMOVE(writers, n);
  REMOVE(unconfirmed, n);
  WHEN(!(target & writers)) target = 0 END;
  WHEN(!(pair & unconfirmed)) pair = 0 END
}

/* Without an epoch, a report from before the promotion would do. */
inline release(n) {
  IN((writers | refused) & ~attached, n) && (!IN(lagging, n) || WITHOUT(DETACH_EPOCH)) ->
  printf("%c is released\n", 'A' + n);
  REMOVE(refused, n);
  endWriter(n, RELEASE_EPOCH)
}

/* The disks that may still accept a replaced writer are too few for a write. */
#define ACCEPTING(n) (lagging & BUT((WITHOUT(RETIRED_IN_STOP) -> STAYING : replicas), n))
#define IS_SHUT_OUT(n) \
  (IN(borrowing, n) -> SIZE(ACCEPTING(n)) <= WITHOUT(REFUSAL_BY_ALL) : \
   SIZE(ACCEPTING(n)) + 1 < provenCopies + WITHOUT(STOP_COUNT))

inline stop(n) {
  IN(writers & refused, n) && IS_SHUT_OUT(n) ->
  printf("%c is Stopped\n", 'A' + n);
  endWriter(n, STOP_EPOCH)
}

/* Membership. */

byte failedEarlier; /* the disks that had failed when the last retirement began */

inline addReplica(n) {
  IN(spare, n) ->
  printf("%c gets an empty replica\n", 'A' + n);
  spare = 0;
  ADD(replicas, n);
  WHEN(WITHOUT(PROVEN_COPIES)) provenCopies = COPIES END;
  beginEpoch(ALL)
}

/* A node that is deleted as lost is one that never applies this. It may be a replaced writer. */
inline retire(n) {
  retirementsLeft && IN(STAYING & (refused | ~writers), n) && SIZE(STAYING) > 1 ->
  printf("%c is retired\n", 'A' + n);
  retirementsLeft--;
  ADD(retired, n);
  failedEarlier = failed;
  provenCopies = MIN(provenCopies, COPIES);
  WHEN(!WITHOUT(RETIREMENT_EPOCH)) beginEpoch(ALL) END
}

inline rejoin(n) {
  IN(retired, n) && !unconfirmed ->
  printf("%c rejoins\n", 'A' + n);
  REMOVE(retired, n);
  beginEpoch(ALL)
}

/* Replicas can be in sync and stale. And only a writer knows which disks it still counts. */
#define IS_WITNESS(n) \
  (writers && !WITHOUT(WRITERS_REPORT) -> IN(CONFIRMED, n) : \
   IS_CURRENT(n, 0) || WITHOUT(CURRENT_WITNESS))

inline deleteRetired(n) {
  retired && IS_WITNESS(n) &&
  (IN(sawCopies | sawAll, n) || WITHOUT(COPIES_THAT_STAY) && compared[n]) ->
  printf("the report of %c lets the retired replicas go\n", 'A' + n);
  REACHED(SHRINKING, SIZE(STAYING) == 1);
  REACHED(MOVE, IN(STAYING & upToDate, D) && writers && !lagging);
  REACHED(REBUILD, IN(STAYING & upToDate, D) && (retired & refused & primary));

  replicas = STAYING;
  retired = 0;
  WHEN(SIZE(replicas) < COPIES) list(n) END;
  relax(DELETION_EPOCH);
  CHECK(keepsLastCopy, (replicas & ~failedEarlier & THOSE(HAS_GENERATION, newest)) != 0)
}

/* When more copies are wanted, earlier writes and a lagging writer still have the old number. */
inline raiseCopies(n) {
  provenCopies < COPIES && IS_WITNESS(n) && IN(sawCopies, n) ->
  printf("the report of %c proves %d copies\n", 'A' + n, COPIES);
  provenCopies = COPIES;
  relax(RAISING_EPOCH);
  REACHED(THREE_COPIES, writers)
}

/* Merges states that differ only in their past. */
inline forget() {
  compactGenerations();
  overtaken = overtaken & pair & primary;
  WHEN(!IS_DUAL) sawPartner = 0 END;
  WHEN(!guests) owner = A END;
  WHEN(!retired) failedEarlier = 0 END;
  node = 0;
  nodes = 0
}

#define FROM_ANY_PEER(step) \
  d_step { step(n, A) } :: d_step { step(n, B) } :: d_step { step(n, C) } :: d_step { step(n, D) }

/* Everything that can happen to one node: first in the world, then by the coordinator. */
proctype steps(byte n) {
  do
  :: atomic {
    if
    :: chooseDisks(n); d_step { write(n); disks = 0 }
    :: FROM_ANY_PEER(startResync)
    :: FROM_ANY_PEER(finishResync)
    :: FROM_ANY_PEER(promoteBeside)
    :: d_step { enforceQuorum(n) }
    :: d_step { failDisk(n) }
    :: d_step { reuseDisk(n) }
    :: d_step { reboot(n) }
    :: d_step { switchOver(n) }
    :: d_step { catchUp(n) }

    :: d_step { attach(n) }
    :: d_step { beginMigration(n) }
    :: d_step { exclude(n) }
    :: d_step { attachTarget(n) }
    :: d_step { confirm(n) }
    :: d_step { detach(n) }
    :: d_step { replace(n) }
    :: d_step { release(n) }
    :: d_step { stop(n) }

    :: d_step { grant(n) }
    :: d_step { endGrant(n) }
    :: d_step { unlist(n) }
    :: d_step { passEntry(n) }
    :: d_step { listFailedWriter(n) }

    :: d_step { addReplica(n) }
    :: d_step { retire(n) }
    :: d_step { rejoin(n) }
    :: d_step { deleteRetired(n) }
    :: d_step { raiseCopies(n) }
    fi;
    d_step { WHEN(!IS_DUAL) excluded = 0 END; runAgents(); forget() }
  }
  od
}

init {
  atomic {
    d_step {
      c_code {
        now.variant = atoi(getenv("VARIANT"));
        now.checks_oneWriter = !!strstr(getenv("INVARIANTS"), "oneWriter");
        now.checks_enoughDisks = !!strstr(getenv("INVARIANTS"), "enoughDisks");
        now.checks_hasAllWrites = !!strstr(getenv("INVARIANTS"), "hasAllWrites");
        now.checks_keepsLastCopy = !!strstr(getenv("INVARIANTS"), "keepsLastCopy");
        now.partitions = atoi(getenv("PARTITIONS"));
        now.replicas = atoi(getenv("REPLICAS"));
        now.wanted = atoi(getenv("WANTED"));
        now.spare = atoi(getenv("SPARE"));
        now.remote = atoi(getenv("REMOTE"));
        now.attachable = atoi(getenv("ATTACHABLE"));
        now.resyncs = atoi(getenv("RESYNCS"));
        now.failuresLeft = atoi(getenv("FAILURES"));
        now.retirementsLeft = atoi(getenv("RETIREMENTS"));
        now.migrationsLeft = atoi(getenv("MIGRATIONS"));
      };
      EACH(node) {
        generation[node] = IN(replicas, node)
      }
      upToDate = replicas;
      provenCopies = COPIES;
      writers = ONLY(A);
      attached = writers;
      guests = writers;
      runAgents();
      forget()
    }
    run steps(A); run steps(B); run steps(C); run steps(D)
  }
}
