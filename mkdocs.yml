site_name: vidgen
site_description: Turn segmentation videos into streets, animate photos, and measure and edit clips
docs_dir: docs
site_dir: site
strict: true
use_directory_urls: false # pages also open from a disk; the search needs a server: python -m http.server -d site
hooks: [docs/hooks.py]
exclude_docs: hooks.py
theme:
  name: material
  font: false # no requests to other hosts: the fonts of the system
  features: [navigation.sections, navigation.top, navigation.footer, content.code.copy, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: teal
      toggle: { icon: material/weather-night, name: Dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: teal
      toggle: { icon: material/weather-sunny, name: Light mode }
extra_css: [site.css]
extra:
  generator: false
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            docstring_style: google
            docstring_options: { warn_unknown_params: false, warn_missing_types: false }
            heading_level: 3
            members_order: source
            separate_signature: true
            show_root_heading: true
            show_root_full_path: false
            show_signature_annotations: true
            show_source: false
            show_symbol_type_heading: true
            filters: ["!^_"]
markdown_extensions:
  - admonition
  - attr_list
  - def_list
  - tables
  - toc: { permalink: true }
  - pymdownx.highlight: { anchor_linenums: false }
  - pymdownx.inlinehilite
  - pymdownx.superfences
nav:
  - Home: index.md
  - Getting started:
      - Install: install.md
      - Tutorial: tutorial.md
      - The studio: recipes/studio.md
      - Use vidgen from PyTorch: pytorch.md
      - Coming from vid2vid: migrating.md
  - Streets:
      - "Make a street": recipes/street-hd.md
      - "street: the renderer": recipes/streets.md
      - Generate a drive: recipes/drives.md
      - Weather and ground truth: recipes/weather.md
      - Your own drive in any weather: recipes/own-drive.md
      - Label a drive: recipes/label-drives.md
  - Photos and loops:
      - Animate a photo: recipes/photos.md
      - Loop a clip, or learn it: recipes/clips.md
      - Resample, enlarge and blend: recipes/single-images.md
  - Measuring:
      - Measure a video: recipes/measuring.md
      - Rank videos and compare models: recipes/ranking.md
      - Metrics and quality gates: recipes/metrics.md
      - Label maps, depth and mattes: recipes/maps.md
      - How far to trust an evaluation: sensitivity.md
      - Perceptual studies: recipes/study.md
      - Optical flow: flow.md
  - Editing:
      - Track and label objects: recipes/labeling.md
      - Remove, move and blur objects: recipes/editing.md
      - Restyle a clip: recipes/restyle.md
      - Remove flicker: recipes/deflicker.md
  - Models:
      - Train a model: recipes/training.md
      - Learn from paired video: recipes/paired-video.md
      - Train on your own video: recipes/own-video.md
      - Image-to-image models: recipes/image-models.md
      - Sketches and line drawings: recipes/drawings.md
      - Speed, live video and export: recipes/running-models.md
      - Batches and clusters: recipes/cluster.md
  - Reference:
      - Commands: commands.md
      - Python: python.md
      - Configuration: configuration.md
      - Video formats and color: footage.md
      - Label formats and data sets: labels.md
      - Benchmarks: benchmarks.md
      - Reliability: reliability.md
      - Glossary: glossary.md
  - Project:
      - Architecture: architecture.md
      - The generators: generators.md
      - Licenses and credits: credits.md
      - Changelog: changelog.md
      - Upgrading: upgrading.md
