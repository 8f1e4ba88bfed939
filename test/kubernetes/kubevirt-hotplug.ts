/** A fake of virt-api's `addvolume` and `removevolume`, as an aggregated API. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { Answer, Ask } from './api.ts'
import type { ControlPlane } from './control-plane.ts'
import { recording } from './kubevirt.ts'

type Json = Answer['body']

const GROUP = 'subresources.kubevirt.io'
const DISCOVERY = {
  apiVersion: 'v1',
  kind: 'APIResourceList',
  groupVersion: `${GROUP}/v1`,
  resources: [{ name: 'virtualmachineinstances/addvolume', namespaced: true }],
}

/** Serves them until it is disposed. */
export async function serveHotplug({
  apply,
  ask,
  directory,
  kubectl,
}: ControlPlane): Promise<Disposable> {
  const [cert, key] = ['crt', 'key'].map((type) => readFileSync(join(directory, `server.${type}`)))
  const server = createServer({ cert, key }, async (request, response) => {
    const { body, status } = await answer(ask, request)
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')

  const metadata = { name: 'virt-api', namespace: 'default' }
  const service = { ...metadata, port: (server.address() as AddressInfo).port }
  await apply(
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { type: 'ExternalName', externalName: 'localhost' },
    },
    {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: `v1.${GROUP}` },
      spec: {
        group: GROUP,
        version: 'v1',
        groupPriorityMinimum: 1_000,
        versionPriority: 15,
        insecureSkipTLSVerify: true,
        service,
      },
    },
  )
  await kubectl('wait', '--for=condition=Available', `apiservice/v1.${GROUP}`, '--timeout=5m')
  return { [Symbol.dispose]: () => server.close().closeAllConnections() }
}

async function answer(
  ask: Ask,
  request: IncomingMessage,
): Promise<Pick<Answer, 'body' | 'status'>> {
  const [url = ''] = request.url!.split('?')
  if (url === `/apis/${GROUP}/v1`) return { status: 200, body: DISCOVERY }

  const [, path, verb] = /^(.*)\/(add|remove)volume$/.exec(url.replace(GROUP, 'kubevirt.io')) ?? []
  if (!path) return { status: 404, body: {} }

  const { disk, name, volumeSource }: Json = await json(request)
  const found = await ask('GET', path)
  if (found.status !== 200) return found

  const { metadata, spec, status } = found.body
  const others = (list: Json[] = []): Json[] => list.filter((one) => one.name !== name)
  const disks = others(spec.domain.devices.disks)
  const volumes = others(spec.volumes)
  const volumeStatus = others(status.volumeStatus)
  if (verb === 'add') {
    const recorded = recording('hotplugged')
    const claim = volumeSource.persistentVolumeClaim
    disks.push(disk)
    volumes.push({
      name,
      persistentVolumeClaim: { ...recorded.volume.persistentVolumeClaim, ...claim },
    })
    volumeStatus.push({ ...recorded.status, name, target: '', persistentVolumeClaimInfo: claim })
  }

  return ask('PATCH', path, {
    metadata: { resourceVersion: metadata.resourceVersion },
    spec: { domain: { devices: { disks } }, volumes },
    status: { volumeStatus },
  })
}
