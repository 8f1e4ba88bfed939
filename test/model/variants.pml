/*
 * What one search looks at. rule.test.ts reads the blocks below: a run in the named layout must
 * break an invariant without each part that it needs, and must reach each goal that it allows.
 */

/* What a pair needs. */
#define DETACH_EPOCH        1
#define GRANT_RECORD        2
#define GUARDED_STAGE       3
#define SYNC_AFTER_GUARDING 4
#define SOLE_COPY_CHECK     5
#define REFUSAL             6
#define RETIREMENT_EPOCH    7

/* What a triple needs. */
#define MINIMUM_REDUNDANCY 10
#define NO_OTHER_WRITER    11
#define STOP_COUNT         12
#define RELEASE_EPOCH      13
#define STOP_EPOCH         14
#define COMPARISON_COUNT   15
#define PASSING_THE_ENTRY  16
#define GENERATION_ORDER   17
#define UNLISTING_EPOCH    18
#define PASSING_EPOCH      19

/* What a failed disk needs. */
#define FAILED_IS_UNCOMPARED 20
#define NO_REATTACH          21
#define NO_EMPTYING          22
#define PEER_BEFORE_REMOTE   23

/* What a changing pair needs. */
#define RETIRED_IN_CURRENT 31
#define RETIRED_IN_STOP    32
#define WRITERS_REPORT     33
#define COPIES_THAT_STAY   34

/* What a changing triple needs. */
#define CURRENT_WITNESS 40
#define DELETION_EPOCH  41

/* What a fourth replica needs. */
#define PROVEN_COPIES 45
#define RAISING_EPOCH 46

/* What a migration in a pair needs. */
#define ONE_GRANT 50

/* What a migration in a triple needs. */
#define ALL_IN_DUAL           53
#define ALL_ON_THE_SOURCE     54
#define REFUSAL_OF_EXCLUDED   55
#define ALL_BESIDE_AN_ENTRY   56
#define PROOF_AFTER_MIGRATION 57
#define TARGET_IN_SYNC        58

/* What a remote writer needs. */
#define REMOTE_ENTRY       65
#define COMPARISON_OF_ALL  66
#define REFUSAL_BY_ALL     67
#define CURRENT_SOURCES    68
#define PROOF_AFTER_REBOOT 69
#define ONE_LENDER         70
#define PARTNER_IN_SYNC    71

/* What a pair allows. */
#define PAIR_FAILOVER  100
#define END_OF_A_GRANT 101
#define SHRINKING      102

/* What a triple allows. */
#define TRIPLE_FAILOVER 103

/* What a failed disk allows. The second is a gap in the rule; see write() in drbd.pml. */
#define RESTART_ON_A_PEER 104
#define BORROWED_WRITE    105

/* What a changing triple allows. */
#define MOVE    106
#define REBUILD 107

/* What a fourth replica allows. */
#define THREE_COPIES 108

/* What a migration in a move allows. */
#define HANDOVER 109

/* What a remote writer allows. */
#define REMOTE_FAILOVER 110

byte variant;
#define WITHOUT(part) (variant == part)
#define REACHED(goal, condition) assert(variant != goal || !(condition))

/* The layout. A starts as the writer. */
byte wanted;     /* the number of replicas that the class asks for */
byte spare;      /* the node that can get a new replica */
byte remote;     /* the node that can attach without a replica */
byte attachable; /* the nodes that the volume can be attached to */
byte partitions; /* how many stale generations can exist at once */
byte resyncs;    /* how many resyncs can be under way at once; others take a single step */
byte failuresLeft;
byte retirementsLeft;
byte migrationsLeft;
