"""Renders the library of the included model `street`: labeled stills of streets, textures, signs, and meshes of traffic.

On Debian, with Python 3.11, from the root of the repository:

    sh tools/street_library/build OUTPUT WORK

makes an environment in WORK, fetches the assets there by package name, and writes `OUTPUT/stills/*/*.png`,
`OUTPUT/objects/*.png` with their `index.json`, and `OUTPUT/credits.txt`. That takes about 40 CPU minutes (Xeon, 2.0 GHz).
Renderings are kept in `WORK/renderings`: delete those that a change affects, and run it again. Changes
to `develop.py` need no new ones. `OUTPUT/meshes` belongs in vidgen/streets/library,
and `OUTPUT/surfaces/*.jpg` in its folder textures.

    streets  <- buildings, plants, barriers <- supplies <- textures, artwork     what a still shows
    elevations <- buildings, plants, barriers; grounds                           the textures of walls and of the ground
    cutouts  <- signs                                                            what a cutout shows
    fleet    <- transit, baking                                                  cars, trucks, buses and the tram
    figures  <- poses, baking                                                    people and two-wheelers
    stage, shaders, sky                                                          Blender's path tracer, Cycles, and the light
    develop                                                                      from radiance to a camera's picture
"""
