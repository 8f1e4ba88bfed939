/** The `protection` subcommands, which turn deletion protection on or off for a VM or volume. */
import { responseToJson } from '@keelson/shared/contract'
import type { UnaryMethod } from '@keelson/shared/grpc'
import { outcomeView } from '../resource/index.ts'
import { argument, defineGroup, defineVerb, mutationFlags, type VerbGroup } from '../verb/index.ts'

interface ProtectRequest {
  readonly name: string
  readonly enabled: boolean
  readonly dryRun: boolean
}

/** Both verbs. `example` is a name for the help text. */
export function protectionVerbs<Response extends object>(
  title: 'VM' | 'volume',
  example: string,
  method: UnaryMethod<ProtectRequest, Response>,
): VerbGroup {
  const noun = title.toLowerCase()
  const verbs = [true, false].map((enabled) => {
    const verb = enabled ? 'enable' : 'disable'
    return defineVerb({
      name: verb,
      summary: `turn ${enabled ? 'on' : 'off'} deletion protection for a ${title}`,
      args: { name: argument(`name of the ${title}`, noun) },
      flags: mutationFlags,
      examples: [`${noun} protection ${verb} ${example}`],
      async run({ args: { name }, flags: { dryRun }, session }) {
        const client = await session.client()
        const json = responseToJson(method, await client.call(method, { name, enabled, dryRun }))
        const outcome = `${dryRun ? 'would be ' : ''}${enabled ? 'protected' : 'unprotected'}`
        await session.print(outcomeView(`${noun}/${name}`, outcome, json))
      },
    })
  })

  return defineGroup('protection', 'turn deletion protection on or off', verbs)
}
