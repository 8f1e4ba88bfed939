/**
 * `keelson profile show`: print a hardware profile in the format that apply, create and update
 * accept.
 */
import { HardwareProfileServiceService } from '@keelson/shared/api'
import { profileDocument, resolveProfile } from '@keelson/shared/profiles'
import { chosenNames, selectionFlags } from '../../noun/index.ts'
import { toYaml, type View } from '../../output/index.ts'
import { joinViews, requireResponseField } from '../../resource/index.ts'
import { defineVerb, optionalArguments, type Session, toggle } from '../../verb/index.ts'
import { decodeProfileSpec, profileKind } from './kind.ts'
import { readSpecs } from './read.ts'

/** `profile show`. */
export const show = defineVerb({
  name: 'show',
  summary: 'print a hardware profile in the format that apply, create and update accept',
  args: { name: optionalArguments('one or more profile names', 'profile') },
  flags: { resolved: toggle('include inherited settings'), ...selectionFlags },
  examples: [
    'profile show dell-r660-10nvme',
    'profile show mine --resolved',
    'profile show mine >mine.yaml',
  ],
  async run({ args, flags: { resolved, selector }, session }) {
    const definition = { resource: 'HardwareProfile', kind: profileKind } as const
    const views: View[] = []
    for (const name of await chosenNames(session, definition, args.name, selector)) {
      views.push(await viewOf(session, name, resolved, views.length > 0 ? '---\n' : ''))
    }

    await session.print(joinViews(views))
  },
})

async function viewOf(
  session: Session,
  name: string,
  resolved: boolean,
  before: string,
): Promise<View> {
  const client = await session.client()
  const response = await client.call(HardwareProfileServiceService.getHardwareProfile, { name })
  const profile = requireResponseField(response.hardwareProfile, `hardware profile "${name}"`)
  const specs = resolved ? await readSpecs(client) : undefined
  const spec = specs
    ? resolveProfile(name, (one) => specs.get(one)).spec
    : decodeProfileSpec(profile)

  const document = profileDocument({ name, labels: profile.meta?.labels ?? {}, spec })
  const text = before + (await toYaml(document))
  return { json: document, names: [`profile/${name}`], human: () => text }
}
