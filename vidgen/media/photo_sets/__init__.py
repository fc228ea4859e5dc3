"""A data set of photos in any layout, such as that of YOLO, COCO or Pascal VOC, and the copy of it that changed photos go into.

`formats` parses annotation files, and `files` finds what their paths lead to. From these and the `looks` of the images, `roles`
tells photos from masks and depth maps, and `copying` completes the copy.
"""
