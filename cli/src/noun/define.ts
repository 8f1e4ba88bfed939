/**
 * Builds a resource's command (a noun, such as `volume`) from the generic subcommands and its own.
 */
import { contractOf, type ResourceName } from '@keelson/shared/contract'
import type { AnyResource, Resource } from '../resource/index.ts'
import type { Verb, VerbGroup } from '../verb/index.ts'
import { deleteVerb } from './delete.ts'
import { editVerb } from './edit.ts'
import { labelVerb } from './label.ts'
import { listVerb } from './list.ts'
import { showVerb } from './show.ts'
import { withTenantFlag } from './tenant-flag.ts'
import { waitVerb } from './wait-verb.ts'
import { watchVerb } from './watch.ts'

/** A noun about a resource. */
export interface ResourceNoun extends VerbGroup {
  readonly definition: AnyResource
}

/**
 * The verbs that all resources have, and those of its own. One of its own takes the place of the
 * common one of its name.
 */
export function defineNoun<R extends ResourceName>(
  summary: string,
  definition: Resource<R>,
  own: readonly (Verb | VerbGroup)[],
): ResourceNoun {
  const { kind, manifest, resource } = definition

  const ownOr = (verb: Verb): Verb | VerbGroup => {
    const found = own.find(({ name }) => name === verb.name)
    return found ? { ...found, ...(verb.aliases && { aliases: verb.aliases }) } : verb
  }

  const read = [listVerb(definition), showVerb(definition), watchVerb(definition)].map(ownOr)
  if (definition.wait) read.push(waitVerb(definition))

  // What users do not make has no labels of theirs, either.
  const changed = contractOf(resource).remove
    ? [labelVerb(definition), ...(manifest ? [editVerb(definition)] : []), deleteVerb(definition)]
    : []

  const common = [...read, ...changed.map(ownOr)]
  const others = own.filter((verb) => !common.some(({ name }) => name === verb.name))
  const verbs = [...read, ...others, ...common.slice(read.length)]
  return {
    name: kind.singular,
    summary,
    verbs: definition.isTenantOwned ? verbs.map((verb) => withTenantFlag(resource, verb)) : verbs,
    definition,
  }
}

/** Whether a noun is about a resource. */
export function isResourceNoun(noun: Verb | VerbGroup): noun is ResourceNoun {
  return 'definition' in noun
}
