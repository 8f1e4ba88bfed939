// Made of keelson/v1/placement_report.proto by `make gen`.

/** One part of a score. */
export interface ScorePart {
  /** Name, such as "free-space" or "locality". */
  readonly name: string
  /** How good the candidate is in this, from 0 (worst) to 1 (best). */
  readonly value: number
  /** How much it counts; finite and not negative. */
  readonly weight: number
}

/** What placement found about one candidate: a node, or a pool of a node. */
export interface NodeVerdict {
  /** Node. */
  readonly node: string
  /** Pool on that node; empty where the node itself is the candidate. */
  readonly pool: string
  /** Whether it was chosen. */
  readonly chosen: boolean
  /** Name of the first filter that rejected it, such as "free-space"; empty if none did. */
  readonly rejectedBy: string
  /** Human-readable reason, such as "needs 32.0 GiB, 21.4 GiB free". */
  readonly reason: string
  /** Parts of its score; empty if it was rejected. */
  readonly scores: readonly ScorePart[]
  /** Sum of value times weight over scores; the highest wins. 0 if it was rejected. */
  readonly totalScore: number
  /** If it was rejected for a lack of memory, hugepages or pool capacity: the bytes that are needed. */
  readonly neededBytes?: number
  /** The bytes that it has left; present together with needed_bytes. */
  readonly availableBytes?: number
}

/** Candidates remaining after one filter. */
export interface FunnelStep {
  /** Name of the filter. */
  readonly filter: string
  /** Candidates that passed it. */
  readonly remaining: number
}

/** Candidates that one filter rejected first. */
export interface VerdictGroup {
  /** Name of the filter. */
  readonly filter: string
  /** How many candidates. */
  readonly count: number
  /** Rejection reason of the closest candidate. */
  readonly example: string
  /** Names of some of their nodes, at most 10. */
  readonly nodes: readonly string[]
}

/** Explanation of a placement decision. Also attached to every placement failure. */
export interface PlacementReport {
  /** What is placed, such as "volume/data" or "vm/web". */
  readonly subject: string
  /** Whether the whole request can be placed. */
  readonly placeable: boolean
  /** The outcome as a human-readable sentence. */
  readonly summary: string
  /** Diskful replicas asked for; 0 for a virtual machine. */
  readonly replicasRequested: number
  /**
   * Verdicts for every candidate in an explanation, for the 50 closest in a failure, and otherwise
   * for the chosen ones.
   */
  readonly nodes: readonly NodeVerdict[]
  /** How many candidates each filter left, in the order the filters ran. */
  readonly funnel: readonly FunnelStep[]
  /**
   * What the best rejected node lacks, such as "n4 lacks 10.6 GiB in pool nvme"; empty if none was
   * rejected.
   */
  readonly closestMiss: string
  /**
   * Suggested fix, such as "moving vm/x away from n4 frees 12.0 GiB"; empty if there is no simple
   * fix or none is needed.
   */
  readonly suggestedFix: string
  /** Store revision the decision is based on. */
  readonly resourceVersion: number
  /** Of a virtual machine: the reports of the volumes made with it. */
  readonly parts?: readonly PlacementReport[]
  /** All rejected candidates by the reason they share, the largest group first. */
  readonly groups?: readonly VerdictGroup[]
}
