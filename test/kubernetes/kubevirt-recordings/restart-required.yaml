type: RestartRequired
status: "True"
message: a non-live-updatable field was changed in the template spec
