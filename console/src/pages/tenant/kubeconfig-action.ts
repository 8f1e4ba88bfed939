/** Defines the dialog that downloads a tenant's kubeconfig. */
import type { Tenant } from '@keelson/shared/model'
import { callApi, createKubeconfig } from '@keelson/shared/web'
import type { Action } from '../../actions/index.ts'
import { cli } from '../../forms/index.ts'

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
  commandOf: ({ meta }, { apiServer, days }) =>
    cli('tenant kubeconfig create', [meta.name], {
      'valid-for': `${days}d`,
      'api-server': apiServer,
    }),
  async run({ meta }, { apiServer = '', days }, dryRun) {
    const validForSeconds = Number(days) * DAY_SECONDS
    const { kubeconfig } = await callApi(createKubeconfig, {
      tenant: meta.name,
      validForSeconds,
      apiServer,
      dryRun,
    })

    const file = `${meta.name}.conf`
    if (!dryRun) saveFile(file, kubeconfig)
    return `${file} manages the apps of the tenant and its descendants`
  },
}

/** A data URL would leave the token in the browser's list of downloads. */
function saveFile(name: string, text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
