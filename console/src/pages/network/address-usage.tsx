/** Shows how many of a subnet's addresses are allocated. */
import type { SubnetUsage } from '@keelson/shared/model'
import { Bar } from '../../components/index.ts'
import { count, countWithNoun } from '../../format.ts'

/** From this usage on, a larger subnet is advisable. */
const NEARLY_FULL = 0.9

/** What part of the addresses is taken. */
export const allocatedFraction = ({ totalAddresses, usedAddresses }: SubnetUsage) =>
  usedAddresses / totalAddresses

/** How many addresses of a subnet are taken; of an endless one only how many. */
export function AddressUsage({ of }: { readonly of: SubnetUsage }) {
  const { totalAddresses: total, usedAddresses: used } = of
  if (total >= Number.MAX_SAFE_INTEGER) {
    return (
      <span title="The subnet is too large to run out of addresses">
        {countWithNoun(used, 'address', 'addresses')}
      </span>
    )
  }

  const words = `${count(used)} of ${count(total)}`
  const share = allocatedFraction(of)
  return (
    <span class="use" title={`${words} addresses allocated`}>
      <Bar label={words} parts={[[share, share >= NEARLY_FULL ? 'warn' : 'soft']]} />
      {words}
    </span>
  )
}
