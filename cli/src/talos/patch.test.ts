import { describe, expect, it } from 'vitest'
import { patchDocuments, type TalosRole, talosPatch } from './patch.ts'
import { parseTalosVersion } from './versions.ts'

describe('the config patch for a Talos node', () => {
  const none: TalosRole = { kinds: [], replicated: false, coordinator: false }

  const needs = (role: Partial<TalosRole>) => {
    const { extensions, machine } = talosPatch({ ...none, ...role })
    const { kernel, kubelet, files } = machine as Record<string, Record<string, never[]>>
    const names = (list: readonly { readonly name: string }[] = []) => list.map(({ name }) => name)
    return {
      extensions,
      modules: names(kernel?.modules),
      mounts: kubelet?.extraMounts?.length,
      filter: files !== undefined,
    }
  }

  it.each<[Partial<TalosRole>, ReturnType<typeof needs>]>([
    [{ kinds: ['FILE'] }, { extensions: [], modules: [], mounts: 1, filter: true }],
    [
      { kinds: ['LVM_THIN'], replicated: true },
      {
        extensions: ['siderolabs/drbd'],
        modules: ['drbd', 'drbd_transport_tcp', 'dm_thin_pool'],
        mounts: 1,
        filter: true,
      },
    ],
    [
      { kinds: ['LVM', 'ZFS_THIN'], coordinator: true },
      { extensions: ['siderolabs/zfs'], modules: ['zfs'], mounts: 2, filter: true },
    ],
  ])(
    'contains the extensions, kernel modules and mounts that the role %o needs',
    (role, expected) => expect(needs(role)).toEqual(expected),
  )
})

describe('the Talos config patch for a bundle of platform components', () => {
  const role: TalosRole = { kinds: ['LVM'], replicated: false, coordinator: false }

  it('disables the default CNI plugin and kube-proxy, and adds the settings that CDI and OpenSearch need', () => {
    const components = ['cilium', 'kubeovn', 'kubevirt-cdi', 'opensearch-operator']
    expect(talosPatch({ ...role, components })).toMatchObject({
      cluster: { network: { cni: { name: 'none' } }, proxy: { disabled: true } },
      machine: {
        kernel: { modules: [{ name: 'openvswitch' }] },
        sysctls: { 'vm.max_map_count': '262144' },
        files: [
          { path: '/etc/lvm/lvm.conf' },
          { content: expect.stringContaining('device_ownership_from_security_context = true') },
        ],
      },
    })
  })

  it('uses the separate config documents of Talos 1.14 instead of the older fields that conflict with them', () => {
    const patch = talosPatch({ ...role, components: ['cilium'] })
    const [first, ...rest] = patchDocuments(patch, parseTalosVersion('1.14.0'), 'installer')
    expect(first).toEqual({
      machine: { files: patch.machine.files },
      cluster: { proxy: { disabled: true } },
    })
    expect(rest).toMatchObject([
      { kind: 'UnattendedInstallConfig', installer: { image: 'installer' } },
      { kind: 'KubeFlannelCNIConfig', $patch: 'delete' },
      { kind: 'KubeProxyConfig', $patch: 'delete' },
    ])
  })

  it("leaves the cluster's network settings unchanged if the bundle has no CNI plugin", () => {
    expect(talosPatch({ ...role, components: ['cert-manager'] })).toEqual(talosPatch(role))
  })
})
