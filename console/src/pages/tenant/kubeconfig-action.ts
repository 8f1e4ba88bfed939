/** Defines the dialog that downloads a tenant's kubeconfig. */
import type { Tenant } from '@keelson/shared/model'
import { createKubeconfig } from '@keelson/shared/web'
import { type Action, sameResource } from '../../actions/index.ts'
import { saveFile } from '../../components/index.ts'

const DAY_SECONDS = 86_400

/** Issues a token for the tenant's namespace. */
export const DOWNLOAD_KUBECONFIG: Action<Tenant> = {
  title: 'Download kubeconfig',
  done: 'downloaded',
  method: 'CreateKubeconfig',
  isForOne: true,
  fieldsOf: () => [
    {
      name: 'days',
      label: 'Expires after',
      kind: 'choice',
      required: true,
      initial: '1',
      options: ['1', '7', '30', '365'].map((value) => ({
        value,
        label: value === '1' ? '1 day' : `${value} days`,
      })),
    },
    { name: 'apiServer', label: 'API server URL', kind: 'text', placeholder: 'Detected' },
  ],
  async run({ meta }, { apiServer = '', days }, { dryRun, send }) {
    const validForSeconds = Number(days) * DAY_SECONDS
    const { kubeconfig } = await send(createKubeconfig, {
      tenant: meta.name,
      validForSeconds,
      apiServer,
      ...sameResource(meta),
    })

    const file = `${meta.name}.conf`
    if (!dryRun) saveFile(file, [kubeconfig])
    return `${file} manages the apps of the tenant and its descendants`
  },
}
