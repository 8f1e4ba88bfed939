version: v2
lint:
  use: [STANDARD, COMMENTS]
  # Protocols of others keep their own names.
  ignore: [csi, etcd, grpc, talos]
  disallow_comment_ignores: true
breaking:
  use: [FILE]
  # The released files have no go_package. Lint keeps it the same within each package.
  except: [FILE_SAME_GO_PACKAGE]
  # 0.6.0 removes the methods for held deletions. test/released calls all others of this file.
  ignore_only:
    RPC_NO_DELETE: [keelson/v1/cluster.proto]
    MESSAGE_NO_DELETE: [keelson/v1/cluster.proto]
