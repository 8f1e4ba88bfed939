/** `keelson tenant kubeconfig create`: print a kubeconfig for a tenant's namespace. */
import { AppServiceService, CreateKubeconfigResponse } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  durationMs,
  mutationFlags,
  text,
  type Verb,
} from '../../verb/index.ts'

const LONGEST_SECONDS = 3_650 * 86_400

/** `tenant kubeconfig create`. */
export const kubeconfig: Verb = defineVerb({
  name: 'create',
  summary: "print a kubeconfig for a tenant's Kubernetes namespace",
  description:
    "The file contains a token of the tenant's service account, which manages the apps of the " +
    "tenant and its descendants. A tenant's admin gets one that cannot create tenants or shared " +
    'services, for at most a day.',
  args: { name: argument('name of the tenant', 'tenant') },
  flags: {
    validFor: durationMs('lifetime of the token, at least 10m (default: 24h)'),
    apiServer: text('url', 'URL of the Kubernetes API server (default: an address it advertises)'),
    ...mutationFlags,
  },
  examples: ['tenant kubeconfig create shop', 'tenant kubeconfig create shop --valid-for 30d'],
  async run({ args: { name }, flags: { apiServer = '', dryRun, validFor = 0 }, session }) {
    const validForSeconds = Math.ceil(validFor / 1_000)
    if (validForSeconds > LONGEST_SECONDS) throw usageError('--valid-for can be at most 3650d')

    const client = await session.client()
    const request = { tenant: name, apiServer, dryRun, validForSeconds }
    const response = await client.call(AppServiceService.createKubeconfig, request)
    const json = CreateKubeconfigResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`tenant/${name}`, 'would get a kubeconfig', json))

    await session.print({ json, names: [`tenant/${name}`], human: () => response.kubeconfig })
    session.progress.note(`the kubeconfig is valid until ${response.expiresAt?.toISOString()}`)
  },
})
