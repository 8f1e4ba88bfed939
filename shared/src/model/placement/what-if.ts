/**
 * The steps of a what-if scenario: failures and changes simulated on a copy of the cluster state.
 */
import type { FailureDomain, Flavor, PlacementPolicy } from '../../gen/model/index.ts'

/** One thing that happens. */
export type WhatIfStep =
  | { readonly type: 'FailNode'; readonly node: string }
  | { readonly type: 'FailDomain'; readonly domain: FailureDomain }
  | { readonly type: 'ReturnNode'; readonly node: string }
  | { readonly type: 'DrainNode'; readonly node: string }
  | { readonly type: 'RemoveNode'; readonly node: string }
  | {
      readonly type: 'AddNodes'
      /** Name of a hardware profile, or "like:" and the name of a node to copy. */
      readonly profile: string
      /** At least 1. */
      readonly count: number
      readonly labels: Readonly<Record<string, string>>
    }
  | {
      readonly type: 'Place'
      readonly flavor: Flavor
      /** At least 1. */
      readonly count: number
    }
  | { readonly type: 'SetPolicy'; readonly policy: PlacementPolicy }
