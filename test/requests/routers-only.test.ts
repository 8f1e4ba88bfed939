/** An external network that tenants share only with their routers. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { EXTERNAL, network, vm } from './examples.ts'

const on = (name: string) => ({ interfaces: [{ name: 'eth0', network: name, ipAddresses: [] }] })

it("admits a tenant's router and floating IP, and no VM", async () => {
  await using cluster = await startCluster()
  const { call } = cluster
  const restrict = () =>
    call('UpdateNetwork', {
      name: 'out',
      updateMask: 'routersOnly',
      specPatch: { routersOnly: true },
    })

  await call('CreateTenant', { name: 'shop', spec: { quota: { outsideAddresses: 5 } } })
  await call('CreateNetwork', network('out', '192.0.2', { ...EXTERNAL, sharedWithChildren: true }))
  await call('CreateNetwork', network('lan', '10.1.0'), 'shop')
  await call('CreateVirtualMachine', vm('web', on('out')), 'shop')
  await expect(restrict()).rejects.toThrow('while VM "shop/web" is attached')

  const plug = (name: string) =>
    call(
      'UpdateVirtualMachine',
      { name: 'web', updateMask: 'interfaces', specPatch: on(name) },
      'shop',
    )

  await plug('lan')
  await restrict()
  await expect(plug('out')).rejects.toThrow('only for routers')
  await expect(call('CreateVirtualMachine', vm('db', on('out')), 'shop')).rejects.toThrow(
    'only for routers',
  )

  await call(
    'CreateRouter',
    { name: 'edge', spec: { networks: ['lan'], exit: { network: 'out' } } },
    'shop',
  )
  await call(
    'CreateFloatingIp',
    { name: 'www', spec: { network: 'out', virtualMachine: 'web' } },
    'shop',
  )
  await call('CreateVirtualMachine', vm('probe', on('out')))
})
