/** Translates the command names of earlier releases into the current ones. */
import { type Flags, isGroup, type Noun, type Verb, type VerbGroup } from '../verb/index.ts'
import { findFlag } from './flag-names.ts'
import { GLOBAL_FLAGS } from './global-flags.ts'

/** Current names by former name. Scripts depend on these, so never remove one. */
export const FORMER_COMMANDS: Readonly<Record<string, string>> = {
  'app credentials': 'app credentials show',
  'app lint': 'app verify',
  'app manifest': 'app export',
  'class limit': 'class update',
  'cluster adopt': 'cluster import',
  'cluster backup': 'cluster backup create',
  'cluster ca bundle': 'cluster ca export',
  'cluster ca trust': 'context update',
  'cluster coordinator forget': 'cluster coordinator delete',
  'cluster coordinator rotate-etcd-ca': 'cluster etcd-ca rotate',
  'disk adopt': 'disk add',
  'disk restore': 'disk resume',
  'image catalog': 'image catalog list',
  'network ports': 'network port list',
  'network trace': 'network explain',
  'node can-reboot': 'node maintenance verify',
  'node hardware': 'node hardware show',
  'node outliers': 'node outlier list',
  'node readings': 'node metrics show',
  'node restore': 'node resume',
  'placement capacity': 'placement capacity show',
  'placement explain vm': 'vm explain',
  'placement explain volume': 'volume explain',
  'placement policy history': 'placement policy list',
  'placement rebalance pause': 'placement rebalance suspend',
  'placement what-if': 'placement simulate',
  'platform kubeconfig': 'platform kubeconfig show',
  'pool readings': 'pool metrics show',
  'pool recovery-key': 'pool recovery-key show',
  'pool restore': 'pool resume',
  'profile lint': 'profile verify',
  'talos hardware': 'talos hardware show',
  'talos patch': 'talos patch render',
  'talos schematic': 'talos schematic render',
  'tenant kubeconfig': 'tenant kubeconfig create',
  'tenant quota': 'tenant update',
  'tenant usage': 'usage show',
  'vm inventory': 'vm inventory export',
  'vm move': 'vm migrate',
  'vm protect': 'vm protection enable',
  'vm readings': 'vm metrics show',
  'vm rescue': 'vm rescue enable',
  'vm reset-password': 'vm password set',
  'vm screen': 'vm screenshot',
  'vm top': 'vm metrics list',
  'vm unprotect': 'vm protection disable',
  'vm unrescue': 'vm rescue disable',
  'volume move': 'volume replica migrate',
  'volume protect': 'volume protection enable',
  'volume readings': 'volume metrics show',
  'volume resize': 'volume update',
  'volume unprotect': 'volume protection disable',
}

/** The command line with the current name of its command. A `partial` one is still being typed. */
export async function withCurrentName(
  words: readonly string[],
  nouns: readonly Noun[],
  { partial = false }: { readonly partial?: boolean } = {},
): Promise<readonly string[]> {
  const positions = operandPositions(words, {})
  // Without a verb, this former group printed its help and succeeded.
  const operands = positions.map((index) => words[index]).join(' ')
  if (operands === 'placement explain' && !partial) return ['vm', 'explain', '--help']

  const found = Object.entries(FORMER_COMMANDS).find(([former]) =>
    former.split(' ').every((word, index) => word === words[positions[index]!]),
  )
  if (!found) return words

  const [former, current] = found
  const named = positions.slice(0, former.split(' ').length)
  const end = named.at(-1)! + 1
  const rest = words.slice(end)

  if (current.startsWith(`${former} `)) {
    const isUnfinished = partial || rest.includes('--help') || rest.includes('-h')
    if (namesVerbOf(await loadGroup(former, nouns), rest, isUnfinished)) return words
  }

  const flags = words.slice(0, end).filter((_, index) => !named.includes(index))
  return [...current.split(' '), ...flags, ...rest]
}

/** For a command that has become a group: whether `rest` is in the current spelling. */
function namesVerbOf(group: VerbGroup, rest: readonly string[], isUnfinished: boolean): boolean {
  const verbs = group.verbs.filter((one): one is Verb => !isGroup(one))
  const flags: Flags = Object.assign({}, ...verbs.map((one) => one.flags))
  const [first, ...others] = operandPositions(rest, flags).map((index) => rest[index])
  if (first === undefined) return isUnfinished && verbs.length > 1

  const verb = verbs.find(({ name }) => name === first)
  if (!verb) return false

  // "node hardware show" alone has always meant the node that is called "show".
  const needsName = Object.values(verb.args ?? {}).some(({ required }) => required)
  return isUnfinished || !needsName || others.length > 0
}

async function loadGroup(path: string, nouns: readonly Noun[]): Promise<VerbGroup> {
  const [nounName, groupName] = path.split(' ')
  const noun = (await nouns.find(({ name }) => name === nounName)!.load()) as VerbGroup
  return noun.verbs.find(({ name }) => name === groupName) as VerbGroup
}

/** The indexes of the words that are neither flags nor their values. */
function operandPositions(words: readonly string[], ownFlags: Flags): number[] {
  const flags: Flags = { ...GLOBAL_FLAGS, ...ownFlags }
  const positions: number[] = []

  for (let index = 0; index < words.length; index++) {
    const word = words[index]!
    if (!/^-./.test(word)) {
      positions.push(index)
      continue
    }

    const [key, value] = findFlag(word, flags)
    if (key !== undefined && value === undefined && flags[key]!.placeholder !== '') index++
  }

  return positions
}
