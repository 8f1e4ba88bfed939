/** The kinds that tenants own. The registry provides them, which avoids an import cycle. */
import { assert } from '@keelson/shared/errors'
import type { Stamp, StateView } from '../../../state/index.ts'
import type { Decision } from '../../common/command.ts'
import type { NamedKind, Tenancy } from '../../common/tenancy.ts'
import type { Kind } from '../../kind.ts'

/** The fields that all Delete commands have. */
export interface Target {
  readonly name: string
  readonly stamp: Stamp
}

/** A tenant-owned kind with its Delete command. */
export interface DeletableKind {
  readonly kind: NamedKind
  readonly noun: string
  readonly tenancy: Tenancy
  decideDelete(state: StateView, target: Target): Decision
}

type Decide = (state: StateView, command: object) => Decision

let registered: readonly DeletableKind[] | undefined

/**
 * Picks the resource kinds that tenants can own from the list of all kinds, and stores each with
 * the handler of its Delete command, for use in tenant deletion. The order is reversed, so that
 * each kind is deleted before the kinds that it refers to.
 */
export function registerOwnedKinds(kinds: readonly Kind<never>[]): void {
  registered = kinds
    .toReversed()
    .flatMap(({ decisions, resource, tenancy }): DeletableKind | [] => {
      if (!resource || !tenancy) return []

      // `message` is the resource's API type name, so this gives a command such as "DeleteVolume".
      const type = `Delete${resource.message}`
      const decide = (decisions as Readonly<Record<string, Decide>>)[type]
      assert(decide, `a kind that tenants own decides ${type}`)

      const { kind, noun } = resource
      return {
        kind,
        noun,
        tenancy,
        decideDelete: (state, target) => decide(state, { type, ...target }),
      }
    })
}

/** The tenant-owned kinds in reverse registry order, so each precedes the kinds it refers to. */
export function deletableKinds(): readonly DeletableKind[] {
  assert(registered, 'the kinds are loaded before a tenant is deleted')
  return registered
}
