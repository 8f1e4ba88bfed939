#!/bin/sh
# Keeps a package's installation from starting its service.
exit 0
