import { expect, it } from 'vitest'
import { parse, parseAllDocuments, stringify } from 'yaml'
import { mergeMachineConfig } from './merge.ts'
import type { TalosRole } from './patch.ts'

const ROLE: TalosRole = {
  kinds: ['LVM_THIN'],
  replicated: true,
  coordinator: false,
  components: ['kubevirt-cdi', 'opensearch-operator'],
}

const CRI_PATH = '/etc/cri/conf.d/20-customization.part'
const merge = (machine: object) =>
  parse(mergeMachineConfig(stringify({ machine }), ROLE).yaml).machine

it.each(['\n', '\r\n'])(
  'merging into a Talos machine config preserves comments, value formatting and other documents (line ending %j)',
  (end) => {
    const kept = [
      '# ours',
      'permissions: 0644',
      'a: 1.10',
      'b: "1"',
      'c:\n',
      'd: 12345678901234567890',
    ]

    const config = `kind: KubeletConfig
---
machine: # ours
  kernel:
  files:
    - path: /var/own
      permissions: 0644
  env:
    a: 1.10
    b: "1"
    c:
    d: 12345678901234567890
---
kind: HostnameConfig
`

    const { changes, yaml } = mergeMachineConfig(config.replaceAll('\n', end), ROLE)
    expect(changes).toEqual(['machine.kernel.modules', 'machine.files', 'machine.sysctls'])
    for (const text of kept) expect(yaml).toContain(text)
    expect(parseAllDocuments(yaml).map((one) => one.get('kind'))).toEqual([
      'KubeletConfig',
      undefined,
      'HostnameConfig',
    ])
    expect(mergeMachineConfig(yaml, ROLE)).toEqual({ yaml, changes: [] })
  },
)

it("merging Keelson's settings into a Talos machine config preserves the administrator's values and leaves only one CRI config file", () => {
  const own = { path: CRI_PATH, content: '[x]\ndevice_ownership_from_security_context = true' }
  const [lvm, cri] = merge({}).files
  const { files, kernel, sysctls } = merge({
    files: [own, cri],
    kernel: { modules: [{ name: 'drbd', parameters: ['minor_count=64'] }] },
    sysctls: { 'vm.max_map_count': '1048576' },
  })

  expect(files).toEqual([own, lvm])
  expect(kernel.modules[0].parameters).toEqual(['minor_count=64', 'usermode_helper=disabled'])
  expect(sysctls).toEqual({ 'vm.max_map_count': '1048576' })
})

it.each([CRI_PATH, '/etc/lvm/lvm.conf'])(
  "merging into a Talos machine config fails instead of overwriting the administrator's own %s",
  (path) => {
    const content = '# device_ownership_from_security_context = true'
    expect(() => merge({ files: [{ path, content }] })).toThrow(`has its own ${path}`)
  },
)
