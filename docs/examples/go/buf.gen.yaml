version: v2
managed:
  enabled: true
  override:
    - { file_option: go_package_prefix, value: example.com/portal/gen }
plugins:
  - local: [go, tool, protoc-gen-go]
    out: gen
    opt: paths=source_relative
    include_imports: true
  - { local: [go, tool, protoc-gen-go-grpc], out: gen, opt: paths=source_relative }
inputs:
  - { directory: ../../../proto, types: [keelson.v1.VirtualMachineService] }
