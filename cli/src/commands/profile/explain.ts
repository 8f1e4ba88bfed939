/**
 * `keelson profile explain`: show a node's assigned and matching hardware profiles, and any
 * deviations.
 */
import { NodeServiceService } from '@keelson/shared/api'
import {
  findProfileDeviations,
  matchingProfiles,
  profileMismatchReasons,
  type ResolvedProfile,
} from '@keelson/shared/profiles'
import { type Column, describe } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'
import { decodeComparableSections } from '../node/hardware/index.ts'
import { deviationColumns } from './kind.ts'
import { readSpecs, resolveProfileInheritance } from './read.ts'

interface Answer {
  readonly profile: string
  readonly matches: boolean
  /** What speaks against it first. */
  readonly why: string
}

/** `profile explain`. */
export const explain = defineVerb({
  name: 'explain',
  summary: "show a node's assigned and matching hardware profiles, and any deviations",
  args: { node: argument('name of the node', 'node') },
  examples: ['profile explain n1', 'profile explain n1 -o json'],
  async run({ args: { node: name }, session }) {
    const client = await session.client()
    const { getNode, getNodeHardware } = NodeServiceService
    const [{ node }, { hardware }, specs] = await Promise.all([
      client.call(getNode, { name }),
      client.call(getNodeHardware, { node: name, sections: [] }),
      readSpecs(client),
    ])

    const sections = decodeComparableSections(
      requireResponseField(hardware, `hardware of node "${name}"`),
    )

    const profiles = [...specs.keys()].sort().map((one) => resolveProfileInheritance(specs, one))
    const fitting = matchingProfiles(profiles, sections).map((profile) => profile.name)
    const named = node?.spec?.profile ?? ''
    const compared = named || (fitting.length === 1 ? fitting[0]! : '')
    const deviations =
      compared === ''
        ? []
        : findProfileDeviations(resolveProfileInheritance(specs, compared), sections)

    const answers = profiles.filter(isForNodes).map((profile): Answer => {
      const [first] = profileMismatchReasons(profile, sections)
      const why = first ? `${first.fact} is ${first.actual}, not ${first.expected}` : ''
      return { profile: profile.name, matches: !first, why }
    })

    await session.print({
      json: { profile: named, matching: fitting, deviations, profiles: answers },
      names: fitting.map((profile) => `profile/${profile}`),
      human({ paint, wide }) {
        const to = describe(paint, wide)
        to.fields([
          ['Profile', named || 'none'],
          ['Matches', fitting.join(', ') || 'none'],
        ])

        if (compared !== '') {
          to.section(`Deviations from ${compared}:`, (inner) =>
            deviations.length > 0
              ? inner.table(deviationColumns, deviations)
              : inner.line('nothing'),
          )
        }

        const shown = wide ? answers : answers.filter(({ matches }) => matches)
        if (shown.length > 0) to.section('Profiles:', (inner) => inner.table(answerColumns, shown))
        return to.text()
      },
    })
  },
})

/** A base profile matches no node, and needs no explanation. */
function isForNodes({ spec }: ResolvedProfile): boolean {
  return Object.keys(spec.match ?? {}).length > 0
}

const answerColumns: readonly Column<Answer>[] = [
  { title: 'PROFILE', cell: ({ profile }) => profile },
  { title: 'MATCHES', cell: ({ matches }) => (matches ? 'yes' : 'no') },
  { title: 'WHY-NOT', cell: ({ why }) => why },
]
