/** Moves addresses and routes from one link to another, with idempotent commands. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { LinkAddress, LinkRoute, LinkState } from './link-state.ts'

/** Arguments of `ip`. */
type Words = readonly string[]

/** Commands that must succeed, and removals from the old link that may already be done. */
export interface AddressMoves {
  readonly give: readonly Words[]
  readonly take: readonly Words[]
}

/** Orders the commands so that no address is ever missing. */
export function planAddressMoves(
  { addresses, routes }: LinkState,
  from: string,
  to: string,
): AddressMoves {
  return {
    give: [
      ['link', 'set', 'dev', to, 'up'],
      ...addresses.map((one) => addressWords(one, to)),
      ...routes.map((route) => routeWords(route, 'replace', to)),
    ],
    take: [
      ...routes.map((route) => routeWords(route, 'delete', from)),
      ...addresses.map(({ address }) => ['address', 'delete', address, 'dev', from]),
    ],
  }
}

function addressWords(one: LinkAddress, to: string): Words {
  const { address, broadcast, isIpv6, lifetimeSeconds: lifetime } = one
  return [
    'address',
    'replace',
    address,
    ...(broadcast ? ['broadcast', broadcast] : []),
    'dev',
    to,
    // The node already had this address.
    ...(isIpv6 ? ['nodad'] : []),
    ...(lifetime ? ['valid_lft', `${lifetime[0]}`, 'preferred_lft', `${lifetime[1]}`] : []),
  ]
}

function routeWords({ isIpv6, words }: LinkRoute, verb: string, link: string): Words {
  return [isIpv6 ? '-6' : '-4', 'route', verb, ...words, 'dev', link]
}

/** Runs the commands. Throws the first error of a required one. */
export async function applyAddressMoves(
  runner: CommandRunner,
  { give, take }: AddressMoves,
): Promise<void> {
  for (const args of give) await runner.run({ file: 'ip', args, timeoutMs: 10_000 })

  for (const args of take) {
    await runner.run({ file: 'ip', args, timeoutMs: 10_000, acceptExitCodes: [0, 1, 2] })
  }
}
