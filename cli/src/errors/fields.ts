/** Rewrites API field names in errors as the flags, steps or file that the user gave. */
import { KeelsonError } from '@keelson/shared/errors'

/** The flag behind a field, by a part of its path; the first that fits. */
const FLAGS: readonly (readonly [part: RegExp, flag: string])[] = [
  [/\bnew_volumes?\b/, '--disk'],
  [/\bbridge_mappings\b/, '--bridge'],
  [/\bbonds\b.*\blacp\b/, '--lacp'],
  [/\bbonds\b/, '--bond'],
  [/\baccess_vlans\b/, '--port'],
  [/\bphysical_network\b/, '--physical'],
  [/\bvlan_id\b/, '--vlan'],
  [/\bmtu_bytes\b/, '--mtu'],
  [/\bsubnets\b.*\bgateway\b/, '--gateway'],
  [/\bexcluded_ranges\b/, '--exclude'],
  [/\bdns_servers\b/, '--dns'],
  [/\bsearch_domains\b/, '--domain'],
  [/\bntp_servers\b/, '--ntp'],
  [/\bdhcp\.routes\b/, '--route'],
  [/\bsubnets\b/, '--subnet'],
  [/\brouted_ranges\b/, '--routed-range'],
  [/\bdisplay_name\b/, '--display-name'],
  [/\bvcpus\b/, '--cpu'],
  [/\bmemory_bytes\b/, '--memory'],
  [/\bhugepage_size_bytes\b/, '--hugepages'],
  [/\bcpu_features\b/, '--cpu-feature'],
  [/\bdevices\b/, '--device'],
  [/\binterfaces\b|\bnetworks\b/, '--network'],
  [/\bdisks\b.*\bvolume\b/, '--volume'],
  [/\bdisks\b/, '--disk'],
  [/\bexcluded_nodes\b/, '--exclude-node'],
  [/\bnode_selector\b/, '--node-selector'],
  [/\brules\.nodes\b/, '--node'],
  [/\btolerations\b/, '--toleration'],
  [/\bgroups\b/, '--spread or --pack'],
  [/\baffinities\b/, '--affinity or --anti-affinity'],
  [/\breplica_rules\b/, '--spread-by'],
]

const FIELD = /^(spec|demand|steps\[(\d+)\]|flavors\[(\d+)\])((?:\.[a-z_]+|\[\d+\])*): (.*)$/s

/** Rewords an error for the command line `words`. */
export function translateFieldNames(words: readonly string[], error: KeelsonError): KeelsonError {
  const [, begin = '', step, flavor, rest = '', problem = ''] = FIELD.exec(error.message) ?? []
  if (begin === '') return error

  const { code, details, reason, report } = error
  const subject =
    step !== undefined
      ? `step ${Number(step) + 1}`
      : flavor !== undefined
        ? `flavor ${Number(flavor) + 1}`
        : fieldOrFlag(words, rest)

  const message = subject === '' ? problem : `${subject}: ${problem}`
  return new KeelsonError(code, message, { details, report, ...(reason && { reason }) })
}

/** Empty for the whole. */
function fieldOrFlag(words: readonly string[], path: string): string {
  const flag = FLAGS.find(([part]) => part.test(path))?.[1]
  const hasFile = words.some((word) => /^(--file(=|$)|-f)/.test(word))
  if (flag && !hasFile) return flag
  return path.replace(/^\./, '').replace(/_([a-z])/g, (_, letter) => letter.toUpperCase())
}
