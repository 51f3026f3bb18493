apiVersion: v2
name: quorate
description: A strongly consistent, distributed key-value store built on Raft
home: https://github.com/OWNER/quorate
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
