apiVersion: v2
name: tallystick
description: One Tallystick node
version: 0.9.0
kubeVersion: ">=1.29.0-0" # for ReadWriteOncePod
