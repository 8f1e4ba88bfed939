/** Ansible and a generated OpenAPI client, both from PyPI, on simulated nodes. Boots no node. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { send } from '../../../coordinator/src/server/coordinator-fixture.ts'
import { ROOT } from '../../docs/markdown.ts'
import { type Cluster, startCluster } from '../../manifests/cluster.ts'
import { temporaryDirectory } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'

const PACKAGES = ['ansible-core==2.19.15', 'openapi-python-client==0.29.1']
const VENV = join(homedir(), '.cache/keelson', PACKAGES.join('-').replaceAll('==', '-'))

const started = new AsyncDisposableStack()
let directory: string
let cluster: Cluster

const exec = promisify(execFile)
const tool = (name: string, args: string[], env = {}) =>
  exec(join(VENV, 'bin', name), args, {
    cwd: directory,
    env: { ...process.env, LC_ALL: 'C.UTF-8', no_proxy: '*', ...env },
  })

beforeAll(async () => {
  installTools(['test/lab/scenarios/api-tools'])

  if (!['ansible', 'openapi-python-client'].every((one) => existsSync(join(VENV, 'bin', one)))) {
    await exec('/usr/bin/python3', ['-m', 'venv', VENV])
    await exec(join(VENV, 'bin/pip'), ['install', '--quiet', '--no-compile', ...PACKAGES])
  }

  directory = started.use(await temporaryDirectory()).path
  cluster = started.use(await startCluster())
})
afterAll(() => started.disposeAsync())

it('ansible-inventory reads VMs of the same name in two tenants', async () => {
  for (const [index, tenant] of ['shop', 'bank'].entries()) {
    await cluster.ok(`tenant create ${tenant}`)
    await cluster.ok(`network create ${tenant}/lan --subnet 10.${index}.0.0/24`)
    await cluster.ok(`vm create ${tenant}/web --cpu 1 --memory 1GiB --network lan --label app=a-b`)
  }

  await cluster.ok(
    'apply',
    `networks:
  - meta: {name: out}
    spec:
      kind: flat
      physicalNetwork: public
      sharedWithChildren: true
      subnets: [{cidr: 192.0.2.0/24, gateway: 192.0.2.1}]`,
  )
  await cluster.ok(
    'apply --no-wait',
    `routers:
  - meta: {name: edge, tenant: shop}
    spec:
      networks: [lan]
      exit: {network: out, floatingAddresses: [{virtualMachine: web, address: 192.0.2.9}]}`,
  )

  const script = `#!/bin/sh\nexec '${join(ROOT, 'keelson')}' vm inventory export\n`
  await writeFile(join(directory, 'inventory'), script, { mode: 0o755 })

  const env = { KEELSON_CONFIG: cluster.config, ANSIBLE_HOME: directory }
  const { stderr, stdout } = await tool('ansible-inventory', ['-i', 'inventory', '--list'], env)
  expect(stderr).not.toContain('WARNING]')
  expect(JSON.parse(stdout)).toMatchObject({
    tenant_shop: { hosts: ['shop_web'] },
    label_app_a_b: { hosts: ['bank_web', 'shop_web'] },
    _meta: {
      hostvars: {
        shop_web: { ansible_host: '192.0.2.9', keelson: { name: 'shop/web' } },
        bank_web: { ansible_host: '10.1.0.2', keelson: { tenant: 'bank' } },
      },
    },
  })
})

it('a client generated from /openapi.json creates and updates a VM', async () => {
  const [{ authority, servers, token }] = parse(await readFile(cluster.config, 'utf8')).contexts
  const served = await send(`https://${servers[0]}/openapi.json`, { ca: authority, method: 'GET' })
  await writeFile(join(directory, 'openapi.json'), served)
  await writeFile(join(directory, 'ca.pem'), authority)
  await writeFile(join(directory, 'unformatted.yaml'), 'post_hooks: []')

  const generate = 'generate --path openapi.json --meta none --config unformatted.yaml'
  await tool('openapi-python-client', generate.split(' '))

  const example = (name: string) =>
    tool('python', [join(ROOT, 'docs/examples/create_vm_openapi.py'), name], {
      PYTHONPATH: directory,
      KEELSON_SERVER: servers[0],
      KEELSON_CA: 'ca.pem',
      KEELSON_TOKEN: token,
    })

  expect((await example('generated')).stdout).toBe('generated has 2 vCPUs\n')
  expect((await cluster.show('vm', 'generated')).spec).toMatchObject({
    runPolicy: 'RUN_POLICY_HALTED',
    compute: { vcpus: 2, memoryBytes: String(2 ** 30) },
  })
  await expect(example('generated')).rejects.toThrow('exists with other parameters')
})
