"""The procedural drives on which street_tracks.py measures planning."""

from dataclasses import replace

from vidgen.data.drives import Drive

TOWN = Drive(size=(288, 512), fps=15)
DRIVES = {
    "town": TOWN,
    "bends, left-hand": replace(TOWN, road="bends", side="left", height_m=1.2),
    "country": replace(TOWN, road="country"),
    "junction": replace(TOWN, road="junctions"),
    "high camera": replace(TOWN, road="junctions", speed=0, height_m=7, pitch=0.3, focal_length=0.6),
    "wide lens": replace(TOWN, focal_length=0.5, height_m=1.9, pitch=0),
    "noisy": replace(TOWN, tremble_px=1.0, focal_length=1.1),
    "reversing": replace(TOWN, speed=-2.5),
    "jam": replace(TOWN, traffic="jam", height_m=2.0),
}
