/** The generic `watch` subcommand: prints existing resources, then each change. */
import type { ResourceName } from '@keelson/shared/contract'
import type { Resource } from '../resource/index.ts'
import { defineVerb, optionalArgument, text, type Verb } from '../verb/index.ts'
import { watchAll } from './list.ts'

/** `watch`: what exists, then every change. */
export function watchVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { example, kind, title = kind.plural } = definition
  const { singular: noun } = kind
  return defineVerb({
    name: 'watch',
    summary: `watch ${title} for changes`,
    args: { name: optionalArgument(`only this ${noun}`, noun) },
    flags: { selector: text('selector', 'filter by label selector', { short: 'l' }) },
    examples: [`${noun} watch`, `${noun} watch ${example}`, `${noun} watch -o json`],
    async run({ args: { name }, flags: { selector }, session }) {
      await watchAll(session, definition, name, selector)
    },
  })
}
