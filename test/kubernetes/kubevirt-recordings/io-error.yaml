type: Paused
status: "True"
reason: PausedIOError
message: VMI was paused, low-level IO error detected
