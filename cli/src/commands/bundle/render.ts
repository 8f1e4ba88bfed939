/** `keelson bundle render`: print a bundle's Flux manifests. */
import { prerequisiteObjects, renderFluxObjects, selectComponents } from '@keelson/shared/bundles'
import { toYaml } from '../../output/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'
import { bundleOptionFlags, bundleOptionsFromFlags, readBundle } from './options.ts'

/** `bundle render`. */
export const render = defineVerb({
  name: 'render',
  summary: "print a bundle's Flux manifests",
  description:
    'Use the output in a GitOps repository that Flux reads. Does not contact any cluster.',
  args: { bundle: argument('bundle name or bundle file', 'file') },
  flags: bundleOptionFlags,
  examples: ['bundle render paas-full --set root-host=example.org > platform.yaml'],
  async run({ args, flags, session }) {
    const bundle = await readBundle(session, args.bundle)
    const options = await bundleOptionsFromFlags(session, bundle, flags)
    const chosen = selectComponents(bundle, options)
    const objects = [...prerequisiteObjects(bundle, chosen), ...renderFluxObjects(bundle, chosen)]
    const texts = await Promise.all(objects.map(toYaml))
    await session.print({
      json: { items: objects },
      names: objects.map(({ kind, metadata }) => `${kind}/${metadata.name}`),
      human: () => texts.join('---\n'),
    })
  },
})
